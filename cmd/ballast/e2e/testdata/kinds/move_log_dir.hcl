broker "1" {
  log_dir "/data/a" { drain = true }
}
