package session

var ContradictsISRs = contradictsISRs
