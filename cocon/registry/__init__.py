"""What exists, one table each: views, backends, encoders, pretrainings and protocols."""
