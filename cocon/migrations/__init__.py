"""Opens what earlier releases have stored. All other code knows only today's formats, and writes only these.

Models, bundles, exports, scores and shards are upgraded in memory, by the function that opens them. These
modules take plain documents, and so lie below all that use them. A format that needs the types of its package
is opened by a ``migrations`` within that package. :mod:`cocon.corrections` upgrades a project on disk.
"""
