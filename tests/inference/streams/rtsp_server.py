"""``rtsp_server.py PORT PASSWORD PIPELINE``: GStreamer's RTSP server, for the system's Python.

It serves /live on 127.0.0.1 to the user admin, and prints its port.
"""

import sys

import gi

gi.require_versions({"Gst": "1.0", "GstRtsp": "1.0", "GstRtspServer": "1.0"})
from gi.repository import GLib, Gst, GstRtsp, GstRtspServer  # noqa: E402

port, password, pipeline = sys.argv[1:]
Gst.init(None)

permissions = GstRtspServer.RTSPPermissions()
for permission in ("media.factory.access", "media.factory.construct"):
    permissions.add_permission_for_role("viewer", permission, True)
factory = GstRtspServer.RTSPMediaFactory()
factory.set_launch(f"( {pipeline} name=pay0 )")
factory.set_permissions(permissions)

token = GstRtspServer.RTSPToken()
token.set_string("media.factory.role", "viewer")
authentication = GstRtspServer.RTSPAuth()
authentication.set_supported_methods(GstRtsp.RTSPAuthMethod.DIGEST)
authentication.add_digest("admin", password, token)

server = GstRtspServer.RTSPServer(address="127.0.0.1", service=port)
server.set_auth(authentication)
server.get_mount_points().add_factory("/live", factory)
server.attach(None)
print(server.get_bound_port(), flush=True)
GLib.MainLoop().run()
