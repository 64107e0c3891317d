"""Opens the classifiers of timelines that earlier releases have stored."""
