"""A web service that labels uploaded videos with a saved model.

    pip install flask
    flask --app "examples/web_service.py:create_app('results/videos/model')" run
    curl --form video=@clip.mp4 http://127.0.0.1:5000/predict

For real use, put the same application behind a server such as gunicorn or waitress. The threads of a process
share one model, and each process loads its own.
"""

import atexit
import signal
import sys
import threading

from flask import Flask, request
from werkzeug.exceptions import BadRequest, HTTPException, UnprocessableEntity

import cocon


def create_app(model_folder: str, max_megabytes: float = 50) -> Flask:
    """Load the model once, and return the application. Larger uploads are refused with status 413."""
    model = cocon.load(model_folder).set_params(verbose=False)
    atexit.register(model.close)
    is_main_thread = threading.current_thread() is threading.main_thread()
    if is_main_thread and signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
        # Under a server without a handler of its own, such as waitress, SIGTERM would skip atexit.
        signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    app = Flask(__name__)
    app.config["MAX_CONTENT_LENGTH"] = int(max_megabytes * 1e6)

    @app.post("/predict")
    def predict() -> dict:
        if "video" not in request.files:
            raise BadRequest("send a file in the form field 'video'")
        (result,) = model.annotate(request.files["video"].stream)
        if not result.usable:
            raise UnprocessableEntity(f"the video cannot be read: {result.reason}")
        return {"label": result.label, "scores": result.scores, "warnings": result.warnings}

    @app.errorhandler(HTTPException)
    def refuse(error: HTTPException) -> tuple[dict, int]:
        return {"error": error.description}, error.code

    return app
