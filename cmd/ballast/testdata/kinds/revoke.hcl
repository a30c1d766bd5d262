principal "User:old" {}
