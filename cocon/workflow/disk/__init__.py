"""What takes the disk of a working folder, for ``cocon clean``: its ``usage``, and the ``spare`` files."""
