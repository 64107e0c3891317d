"""Opens what earlier releases have stored. All other code knows only today's formats, and writes only these.

A project is upgraded once, on disk. Models, bundles, exports, scores and shards are upgraded in memory, by
the function that opens them.
"""
