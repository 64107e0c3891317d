// Draws keypoints and curves at the time of the video. signal_player.py says what a signal holds.
const MISSING = 0xffff, CURVE_SECONDS = 10;

// Stands in for the video of a recording that has none.
class Clock extends EventTarget {
  paused = true;
  #time;
  constructor(begin, end, controls) {
    super();
    const [button, slider, label] = controls.children;
    Object.assign(slider, {min: begin, max: end, oninput: () => this.currentTime = +slider.value});
    this.end = end;
    button.onclick = () => {
      if (this.#time >= end) this.#time = begin;
      if (this.paused) this.play(); else this.paused = true;
    };
    this.addEventListener("timeupdate", () => {
      slider.value = this.#time;
      label.textContent = `${this.#time.toFixed(1)} s`;
      button.textContent = this.paused ? "Play" : "Pause";
    });
    this.currentTime = begin;
  }
  async play() {
    if (!this.paused) return;
    this.paused = false;
    let before;
    while (!this.paused) {
      const now = await new Promise(requestAnimationFrame);
      this.paused ||= this.#time >= this.end;
      this.currentTime = Math.min(this.end, this.#time + (now - (before ?? now)) / 1000);
      before = now;
    }
  }
  get currentTime() { return this.#time; }
  set currentTime(time) {
    this.#time = time;
    this.dispatchEvent(new Event("timeupdate"));
  }
}

// `seconds()` says how far the video is from the beginning of the timeline.
function playSignal(signal, video, seconds) {
  const unpacked = (text) => Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0)).buffer;
  const times = new Uint32Array(unpacked(signal.milliseconds)), values = new Uint16Array(unpacked(signal.values));
  const count = signal.names.length, longestStep = Math.max(250, 3 * (times.at(-1) - times[0]) / times.length);
  const share = (index) => values[index] === MISSING ? NaN : values[index] / (MISSING - 1);
  const canvas = document.createElement("canvas"), pen = canvas.getContext("2d");
  Object.assign(canvas, {role: "img", ariaLabel: signal.view, title: signal.view});
  const onVideo = signal.dimensions === 2 && signal.inPixels && !(video instanceof Clock);
  document.querySelector(onVideo ? "#screen" : "#stage").append(canvas);
  if (!onVideo) canvas.style.background = signal.background;

  function rowAt(time) {  // the last that has begun
    let low = -1, high = times.length;
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if (times[middle] <= time) low = middle; else high = middle;
    }
    return low;
  }

  function line(points, colour, width) {  // interrupted where a point is missing
    Object.assign(pen, {strokeStyle: colour, lineWidth: width, lineCap: "round", lineJoin: "round"});
    pen.beginPath();
    points.forEach(([x, y], n) => isNaN(points[n - 1]?.[1]) ? pen.moveTo(x, y) : pen.lineTo(x, y));
    pen.stroke();
  }

  function skeleton(time, width, height) {
    const row = rowAt(time), box = signal.box;
    if (!(time - times[row] < longestStep)) return;
    const shown = onVideo && video.videoWidth ? [0, 0, video.videoWidth, video.videoHeight] : box;
    const scale = Math.min(width / shown[2], height / shown[3]);
    const points = signal.names.map((_, point) => [width, height].map((side, axis) => {
      const place = box[axis] + box[axis + 2] * share(2 * (row * count + point) + axis);
      return side / 2 + scale * (place - shown[axis] - shown[axis + 2] / 2);
    }));
    const dot = ([x, y], colour, size) => line([[x, y], [x + 0.01, y]], colour, size);
    for (const point of points) dot(point, "#000", 7);
    for (const [a, b] of signal.bones) line([points[a], points[b]], signal.colours[a], 2);
    points.forEach((point, n) => dot(point, signal.colours[n], 5));
  }

  function curves(time, width, height) {
    const span = Math.max(1000 * CURVE_SECONDS, 10 * longestStep), start = time - span / 2, lane = height / count;
    const first = Math.max(0, rowAt(start)), last = rowAt(start + span);
    Object.assign(pen, {fillStyle: "#fff", font: "12px system-ui"});
    signal.names.forEach((name, channel) => {
      const points = [];
      for (let row = first; row <= last; row++) {
        if (times[row] - times[row - 1] > longestStep) points.push([NaN, NaN]);
        points.push([width * (times[row] - start) / span, lane * (channel + 1 - share(row * count + channel))]);
      }
      line(points, signal.colours[channel], 1.2);
      pen.fillText(`${signal.view}: ${name}`, 6, lane * channel + 14);
    });
    line([[width / 2, 0], [width / 2, height]], "#fff", 1);
  }

  function draw() {
    const {clientWidth: width, clientHeight: height} = canvas;
    Object.assign(canvas, {width: width * devicePixelRatio, height: height * devicePixelRatio});
    pen.scale(devicePixelRatio, devicePixelRatio);
    (signal.dimensions > 1 ? skeleton : curves)(1000 * seconds() + 1, width, height);
  }
  for (const name of ["timeupdate", "loadedmetadata"]) video.addEventListener(name, draw);
  new ResizeObserver(draw).observe(canvas);
  // A playing video sends only a few updates of its time in a second.
  video.addEventListener("play", function follow() {
    draw();
    if (!video.paused) requestAnimationFrame(follow);
  });
}
