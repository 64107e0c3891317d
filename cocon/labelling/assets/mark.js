// The page on which the events of excerpts are marked: its state, its drawing, and the keys and the mouse.
const COLOURS = ["#0077bb", "#ee7733", "#009988", "#ee3377", "#8866dd", "#bb9900", "#33bbee", "#cc3311", "#66aa33", "#aa4499"];
const SLOW_MOTION = 0.25;
const UNDO_STEPS = 200;
// An edge can be grabbed from so many pixels away, and a shorter drag is a click.
const GRIP = 5;
// A grabbed edge stays until the pointer has moved so many pixels, so that a click on a short event leaves it whole.
const JITTER = 2;

// All that outlives a reload. `undo` has former answers.
let state = {
  current: 0,
  answers: data.excerpts.map(({ marks }) => ({ marks, accepted: false, edited: false, version: null })),
  slots: [],
  mayOverlap: data.overlap,
  undo: [],
};
let player;
let playing = true;
let slow = false;
let drawnFrame = null;
let chosenLane = 0;

const excerpt = () => data.excerpts[state.current];
const answer = () => state.answers[state.current];
const frameCount = () => excerpt().edges.length - 1;
const timeline = () => new Timeline(excerpt(), answer().marks, state.mayOverlap);
const lanes = () => [...classes(), data.background, data.unknown];
const chosenName = () => lanes()[chosenLane];
const laneTitle = (name) => (name === data.unknown ? "cannot tell" : name);
const frameToMark = () => clamp(player.frame, excerpt().first, excerpt().stop - 1);
const percent = (frames) => `${(100 * frames) / frameCount()}%`;
const ownEntries = () => data.excerpts.map((each, place) => entryOf(each, state.answers[place]));
const ownIds = () => ownEntries().map(({ id }) => id);

// An acceptance that was undone is saved only if it takes back a saved one.
function entriesToSave() {
  const entries = remembered();
  const counts = (entry) => entry.answer.accepted || signatureOf(entry) || entries.get(entry.id)?.former.length;
  return [...noticed.others, ...ownEntries().filter((entry) => entry.answer.version && counts(entry))];
}

// Read the state of this page, and what other pages of the project have answered.
function refresh() {
  const before = state.current;
  state = stored(STORE) ?? state;
  for (const entry of recall(ownIds())) {
    if (ownIds().includes(entry.id)) state.answers[ownIds().indexOf(entry.id)] = entry.answer;
  }
  addLanes([...state.answers, ...noticed.others.map((entry) => entry.answer)]);
  if (!player || state.current !== before) loadPlayer();
  show();
}

// Give a lane to every class of the table and of some answers.
function addLanes(answers) {
  const names = [...data.classes, ...answers.flatMap(({ marks }) => marks.map(({ name }) => name))];
  addClasses(names.filter((name) => name !== data.background && name !== data.unknown));
}

function laneKey(name) {
  if (name === data.background) return "-";
  return name === data.unknown ? "u" : digitOf(name);
}

// ---- Changes

function store() {
  keep(STORE, state);
  show();
}

function putAnswer(place, given) {
  const shown = ownEntries()[place];
  state.answers[place] = given;
  remember(ownEntries()[place], shown);
  recall(ownIds());
}

function setAnswer(changes) {
  state.undo = [...state.undo, { place: state.current, answer: answer() }].slice(-UNDO_STEPS);
  putAnswer(state.current, { ...answer(), ...changes });
}

// Apply a change to the timeline. A changed excerpt has to be accepted again.
function edit(change) {
  const changed = timeline();
  change(changed);
  const differs = JSON.stringify(changed.marks) !== JSON.stringify(answer().marks);
  if (differs) setAnswer({ marks: changed.marks, accepted: false, edited: true });
  store();
}

function undo() {
  const last = state.undo.pop();
  if (!last) return;
  // To take back an acceptance is a new answer, with a time of its own.
  const { version } = state.answers[last.place];
  const isAcceptance = JSON.stringify(version?.events ?? []) !== JSON.stringify(last.answer.version?.events ?? []);
  putAnswer(last.place, isAcceptance ? givenNow(last) : { ...last.answer, version });
  addLanes([last.answer]);
  go(last.place);
}

function accept() {
  // The same marks get a new time too, since a table may have changed them meanwhile.
  setAnswer({ accepted: true, version: versionOf(excerpt(), answer().marks) });
  go(state.current + 1);
}

function go(place) {
  const before = state.current;
  state.current = clamp(place, 0, data.excerpts.length - 1);
  if (state.current !== before) loadPlayer();
  store();
}

function addClass(typed) {
  const known = lanes().find((lane) => [plain(lane), plain(laneTitle(lane))].includes(plain(typed)));
  if (typed && !known) {
    if (refuseName(typed, classes())) return;
    addClasses([typed]);
  }
  if (typed) chosenLane = lanes().indexOf(known ?? typed);
  sayAboutName("");
  byId("name").value = "";
  byId("name").blur();
  store();
}

function removeClass(name) {
  keepClasses((kept) => kept !== name);
  chosenLane = 0;
  store();
}

function save() {
  const leftOut = state.answers.flatMap(({ edited, accepted }, place) => (edited && !accepted ? [place + 1] : []));
  byId("left-out").textContent = leftOut.length ? `Changes that were not accepted are not saved: excerpt ${leftOut.join(", ")}.` : "";
  downloadTable(tableWith(entriesToSave()));
}

// ---- Playing

function loadPlayer() {
  const media = data.media[state.current];
  player?.setSpeed(0);
  player = media.kind === "video" ? new VideoPlayer(media, frameCount()) : new SignalPlayer(media, frameCount());
  byId("picture").replaceChildren(player.element);
  drawnFrame = null;
  setPlaying(true);
}

function setPlaying(value) {
  playing = value;
  const speed = slow ? SLOW_MOTION : 1;
  player.setSpeed(playing ? speed : 0);
  byId("slow").setAttribute("aria-pressed", slow);
}

function toggleSlowMotion() {
  slow = !slow;
  setPlaying(playing);
}

function pauseAt(frame) {
  setPlaying(false);
  player.seek(clamp(frame, 0, frameCount() - 1));
}

function followPlayer() {
  requestAnimationFrame(followPlayer);
  const frame = player.frame;
  if (frame === drawnFrame) return;
  drawnFrame = frame;
  player.draw?.(frame);
  byId("playhead").style.left = percent(frame);
  byId("clock").textContent = `${excerpt().edges[frame].toFixed(3)} s`;
  byId("picture").classList.toggle("context", frame < excerpt().first || frame >= excerpt().stop);
}

// ---- Drawing

function showBars(shown) {
  const marks = [...shown.marks, ...shown.background];
  const tracks = document.querySelectorAll("#lanes .track");
  lanes().forEach((name, lane) => {
    const bars = marks.filter((mark) => mark.name === name).map((mark) => {
      const style = `left: ${percent(mark.from)}; width: ${percent(mark.to - mark.from)}`;
      return element("span", { className: isPoint(mark) ? "point" : "bar", style });
    });
    tracks[lane].replaceChildren(...bars);
  });
}

function laneElement(name, lane) {
  const key = element("kbd", { hidden: !laneKey(name) }, laneKey(name)?.toUpperCase() ?? "");
  const title = element("button", { title: laneTitle(name), onclick: () => chooseLane(lane) }, key, " ", element("bdi", {}, laneTitle(name)));
  const head = element("div", { className: "head" }, title);
  const slot = state.slots.indexOf(name);
  const isUsed = state.answers.some(({ marks }) => marks.some((mark) => mark.name === name));
  if (slot >= 0 && !data.classes.includes(name) && !isUsed) head.append(element("button", { title: "Remove this class", onclick: () => removeClass(name) }, "×"));
  const track = element("div", { className: "track", onpointerdown: (event) => dragInLane(event, lane), ondblclick: ACTIONS.p });
  const colour = slot < 0 ? "var(--quiet)" : COLOURS[slot % COLOURS.length];
  return element("div", { className: "lane", style: `--colour: ${colour}` }, head, track);
}

function chooseLane(lane) {
  chosenLane = clamp(lane, 0, lanes().length - 1);
  [...byId("lanes").children].forEach((row, place) => row.setAttribute("aria-current", place === chosenLane));
}

function hint() {
  if (answer().accepted) return "Accepted.";
  if (!classes().length) return "Press N and name a class. Then drag in its lane where it happens, and press Enter.";
  if (excerpt().reason === "random") return "Drawn at random for the test, so it starts empty. Mark every event, and press Enter.";
  if (excerpt().prefilled) return "Filled with the model's prediction. Correct it, and press Enter.";
  return "Mark every event between the shaded ends, and press Enter.";
}

function excerptButton({ accepted, edited }, place) {
  const button = element("button", { onclick: () => go(place) }, `${place + 1}${accepted ? " ✓" : ""}`);
  button.classList.toggle("warning", edited && !accepted);
  button.setAttribute("aria-current", place === state.current);
  return button;
}

function show() {
  const accepted = state.answers.filter((each) => each.accepted).length;
  byId("progress").textContent = `Excerpt ${state.current + 1} of ${data.excerpts.length}; ${accepted} accepted`;
  byId("recording").textContent = excerpt().row.video;
  byId("hint").textContent = hint();
  byId("save").disabled = !entriesToSave().length;
  byId("save").classList.toggle("due", state.answers.at(-1).accepted);
  byId("overlap").setAttribute("aria-pressed", state.mayOverlap);
  byId("before").style.width = percent(excerpt().first);
  byId("after").style.width = percent(frameCount() - excerpt().stop);
  byId("excerpts").replaceChildren(...state.answers.map(excerptButton));
  byId("lanes").replaceChildren(...lanes().map(laneElement));
  document.body.style.setProperty("--lanes", lanes().length);
  chooseLane(chosenLane);
  showBars(timeline());
}

// ---- Mouse and keys

const pixelsPerFrame = () => byId("ruler").getBoundingClientRect().width / frameCount();
const pointerFrame = (event) => (event.clientX - byId("ruler").getBoundingClientRect().left) / pixelsPerFrame();

// Show the frame under the pointer until it is released.
function followPointer(down, onMove, onRelease) {
  const track = down.currentTarget;
  track.setPointerCapture(down.pointerId);
  pauseAt(Math.floor(pointerFrame(down)));
  track.onpointermove = (event) => {
    pauseAt(Math.floor(pointerFrame(event)));
    onMove?.(event);
  };
  track.onlostpointercapture = () => {
    track.onpointermove = null;
    onRelease?.();
  };
}

// A drag from an edge moves it, and any other drag marks an event. Afterwards the playhead stands in the event that
// was dragged or clicked, since Del removes the event at the playhead.
function dragInLane(down, lane) {
  if (down.button) return;
  chooseLane(lane);
  const name = chosenName();
  const origin = Math.round(pointerFrame(down));
  const edges = edgesNear(answer().marks.filter((mark) => mark.name === name), pointerFrame(down));
  const grabbed = edges.find(({ distance }) => distance * pixelsPerFrame() <= GRIP);
  let edge = grabbed ? grabbed.mark[grabbed.side] : origin;
  let dragged = null;
  const onMove = (event) => {
    if (!dragged && Math.abs(event.clientX - down.clientX) < (grabbed ? JITTER : GRIP)) return;
    edge = Math.round(pointerFrame(event));
    dragged = timeline();
    if (grabbed) dragged.moveEdge(grabbed.mark, grabbed.side, edge);
    else dragged.paint(name, Math.min(origin, edge), Math.max(origin, edge));
    showBars(dragged);
  };
  followPointer(down, onMove, () => {
    const before = answer();
    if (dragged) edit((changed) => (changed.marks = dragged.marks));
    const isOfPoint = grabbed && isPoint(grabbed.mark);
    if (answer() === before && !isOfPoint) return;
    const isEnd = grabbed ? grabbed.side === "to" && !isOfPoint : edge > origin;
    pauseAt(clamp(isEnd ? edge - 1 : edge, excerpt().first, excerpt().stop - 1));
  });
}

// By key. A button does the action of its data-key.
const ACTIONS = {
  " ": () => setPlaying(!playing),
  s: toggleSlowMotion,
  arrowleft: (event) => pauseAt(player.frame - (event.shiftKey ? 10 : 1)),
  arrowright: (event) => pauseAt(player.frame + (event.shiftKey ? 10 : 1)),
  home: () => pauseAt(excerpt().first),
  arrowup: () => chooseLane(chosenLane - 1),
  arrowdown: () => chooseLane(chosenLane + 1),
  w: () => edit((changed) => changed.paint(chosenName(), changed.first, changed.stop)),
  b: () => {
    // An event that begins or ends in the context after the excerpt changes nothing in it.
    if (player.frame < excerpt().stop) edit((changed) => changed.beginOrEnd(chosenName(), frameToMark()));
  },
  p: () => {
    if (player.frame === frameToMark()) edit((changed) => changed.togglePoint(chosenName(), frameToMark()));
  },
  m: () => edit((changed) => changed.moveNearestEdge(player.frame)),
  delete: () => edit((changed) => changed.remove(changed.at(chosenName(), player.frame))),
  backspace: () => ACTIONS.delete(),
  o: () => {
    state.mayOverlap = !state.mayOverlap;
    store();
  },
  n: () => byId("name").focus(),
  z: undo,
  enter: accept,
  pageup: () => go(state.current - 1),
  pagedown: () => go(state.current + 1),
};

// Digits count by their place, since Shift and French keyboards give them other characters.
function keyName(event) {
  const digit = /^Digit(\d)$/.exec(event.code);
  if (digit) return digit[1];
  return event.key === "_" ? "-" : event.key.toLowerCase();
}

function onKey(event) {
  const key = keyName(event);
  if (event.target === byId("name")) {
    if (key === "escape") addClass("");
    return;
  }
  const isShortcut = event.altKey || ((event.ctrlKey || event.metaKey) && key !== "z");
  const pressesButton = event.target.tagName === "BUTTON" && (key === "enter" || key === " ");
  const lane = lanes().findIndex((name) => laneKey(name) === key);
  if (isShortcut || pressesButton || (lane < 0 && !ACTIONS[key])) return;
  event.preventDefault();
  if (event.repeat && !key.startsWith("arrow")) return; // a key that is held must not accept excerpts unseen
  if (lane < 0) {
    ACTIONS[key](event);
  } else {
    chooseLane(lane);
    ACTIONS[event.shiftKey ? "b" : "w"]();
  }
}

startPage(refresh).then(() => {
  document.addEventListener("keydown", onKey);
  document.addEventListener("click", (event) => {
    const button = event.target.closest("button");
    if (event.detail) button?.blur(); // after a click of the mouse, Enter and Space keep their meaning
    ACTIONS[button?.dataset.key]?.(event);
  });
  document.querySelector("form").onsubmit = (event) => {
    event.preventDefault();
    addClass(byId("name").value.normalize("NFC").trim());
  };
  byId("ruler").onpointerdown = followPointer;
  byId("save").onclick = save;
  new ResizeObserver(() => (drawnFrame = null)).observe(byId("picture"));
  followPlayer();
});
