"""Opens the settings and the defaults that earlier releases have stored."""
