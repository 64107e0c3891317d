"""What ``cocon run`` does for a folder of videos."""
