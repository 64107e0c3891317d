// The page on which each clip gets one class.
const clips = [...document.querySelectorAll("#clips button")];
const field = byId("name");
const UNDO_STEPS = 200;
// Digits that follow each other within so many ms may be one number, and a space within so many makes it a name.
const [NUMBER_PAUSE, SPACE_PAUSE] = [500, 2000];
const tableRows = new Map(data.rows);

// All that outlives a reload. An answer without a label is "". `undo` has former labels, with the places of their clips.
let state = { current: 0, answers: clips.map(() => ({ label: "" })), slots: [], undo: [] };

// Whether the last clip has just been answered, so that one key too many would replace its label.
let isAtEnd = false;
// The digits that were typed last: {text, at, place, lastStep}, with the clip and the step of `undo` before them.
let digits = null;

const signatureOf = (entry) => entry.answer.label;
const signatureInTable = (entry) => tableRows.get(entry.id)?.label;
const givenNow = ({ answer }) => ({ ...answer, acceptedAt: new Date().toISOString() });
const currentLabel = () => state.answers[state.current].label;
const ownEntries = () => data.suggested.map(([id, row], place) => ({ id, row, answer: state.answers[place] }));

function titleOf({ row, answer }) {
  const start = row.start ?? row.start_frame;
  return `${row.video}${start ? ` at ${start}` : ""}: ${answer.label || "no label"}`;
}

// Read the state of this page, and what other pages of the project have answered.
function refresh() {
  state = stored(STORE) ?? state;
  const ownIds = data.suggested.map(([id]) => id);
  for (const { id, answer } of recall(ownIds)) {
    if (ownIds.includes(id)) state.answers[ownIds.indexOf(id)] = answer;
  }
  updateClasses();
  show();
}

// Return the classes of the table and of all answers, but for that of the clip at one place.
function usedClasses(except) {
  const entries = [...ownEntries().filter((_, place) => place !== except), ...noticed.others];
  const names = new Set([...data.classes, ...entries.map(signatureOf)]);
  return [...names].filter(Boolean);
}

// A typing error leaves no class, and its correction takes over its digit.
function updateClasses() {
  const used = usedClasses();
  keepClasses((name) => used.includes(name));
  addClasses(used);
}

function matches() {
  const typed = plain(field.value);
  const found = classes().filter((name) => plain(name).includes(typed));
  return found.sort((a, b) => plain(b).startsWith(typed) - plain(a).startsWith(typed));
}

function go(place) {
  state.current = Math.min(Math.max(place, 0), clips.length - 1);
  isAtEnd = place >= clips.length && Boolean(currentLabel());
  field.value = "";
  document.activeElement.blur();
  sayAboutName("");
  keep(STORE, state);
  show();
}

function putLabel(place, name) {
  const shown = ownEntries()[place];
  state.answers[place] = { label: name, acceptedAt: new Date().toISOString() };
  remember(ownEntries()[place], shown);
  recall(data.suggested.map(([id]) => id));
  updateClasses();
}

function label(name) {
  if (name !== currentLabel()) state.undo = [...state.undo, { place: state.current, name: currentLabel() }].slice(-UNDO_STEPS);
  // The same label gets a new time too, since a table may have changed it meanwhile.
  if (name || currentLabel()) putLabel(state.current, name);
  go(state.current + Boolean(name));
}

function labelByKey(name) {
  if (!isAtEnd) label(name);
  else if (name !== currentLabel()) sayAboutName("That was the last clip. Save, or click a class to change its label.");
}

// Note a digit, and return whether a key is the space that makes the last digits the beginning of a name.
function beginsName({ key, timeStamp, target }) {
  const pause = timeStamp - (digits?.at ?? -Infinity);
  if (key === " " && pause < SPACE_PAUSE) return true;
  if (!/^\d$/.test(key) || (target === field && !digits)) {
    digits = null;
  } else if (pause < NUMBER_PAUSE || target === field) {
    digits = { ...digits, text: digits.text + key, at: timeStamp };
  } else {
    digits = { text: key, at: timeStamp, place: state.current, lastStep: state.undo.at(-1) };
  }
  return false;
}

// Take back the labels that the digits have given, and write them into the field.
function typeDigits() {
  const { text, place, lastStep } = digits;
  digits = null;
  for (let step = 0; step < text.length && state.undo.at(-1) !== lastStep; step++) undo();
  go(place);
  field.value = `${text} `;
  field.focus();
  showClasses();
}

function undo() {
  const last = state.undo.pop();
  if (!last) return;
  putLabel(last.place, last.name);
  go(last.place);
}

const typedName = () => field.value.normalize("NFC").trim();

// Label the clip with the name in the field, and return whether that was possible.
function labelAsTyped() {
  const typed = typedName();
  const others = usedClasses(state.current); // the only clip of a class may spell it anew
  const known = others.find((name) => plain(name) === plain(typed));
  if (!known && refuseName(typed, others)) return false;
  label(known ?? typed);
  return true;
}

function showClasses() {
  const buttons = matches().map((name) => {
    const button = element("button", { type: "button", onclick: () => label(name) });
    const key = digitOf(name);
    if (key) button.append(element("kbd", {}, key), " ");
    button.append(element("bdi", {}, name));
    button.setAttribute("aria-pressed", name === currentLabel());
    return button;
  });
  byId("classes").replaceChildren(...buttons);
}

function show() {
  const clip = clips[state.current];
  const count = state.answers.filter((answer) => answer.label).length;
  byId("stage").replaceChildren(clip.querySelector(".screen").cloneNode(true));
  Object.assign(byId("original"), { href: clip.dataset.link, textContent: clip.title });
  byId("speed").textContent = clip.dataset.speed > 1 ? `at ${clip.dataset.speed} times its speed` : "";
  byId("progress").textContent = `Clip ${state.current + 1} of ${clips.length}; ${count} labelled`;
  byId("save").classList.toggle("due", count > 0 && state.current === clips.length - 1);
  byId("undo").disabled = !state.undo.length;
  clips.forEach((each, place) => {
    each.querySelector("bdi").textContent = state.answers[place].label;
    each.setAttribute("aria-current", each === clip);
  });
  showClasses();
}

// Return the table's row with an answer. A clip gets its role with its first label, and is not tested without one.
function answeredRow({ id, row, answer }) {
  const inTable = tableRows.get(id);
  const answered = { ...inTable, label: answer.label, accepted_at: answer.acceptedAt };
  for (const column of data.columns.filter((name) => name.startsWith("split"))) {
    if (answer.label && !inTable.label) answered[column] = row[column] ?? inTable[column];
    if (!answer.label && inTable[column] === "test") answered[column] = "train";
  }
  return answered;
}

// A name that still stands in the field is an answer, unless it may be the beginning of a class.
function settleField() {
  const typed = typedName();
  if (!typed) return true;
  const found = matches();
  if (!found.length || found.some((name) => plain(name) === plain(typed))) return labelAsTyped();
  sayAboutName(`Do you mean "${found[0]}"? Choose it, or press Enter for a new class "${typed}".`);
  field.focus();
  return false;
}

// Go to another clip, and keep a name that was typed for this one.
function leaveFor(place) {
  if (settleField()) go(place);
}

function save() {
  if (!settleField()) return;
  const rows = new Map(data.rows);
  const entries = remembered();
  for (const entry of [...noticed.others, ...ownEntries()]) {
    if (entry.answer.label || entries.get(entry.id)?.former.length) rows.set(entry.id, answeredRow(entry));
  }
  downloadTable([...rows.values()]);
}

function onKey(event) {
  // Safari ends a composition before its last key, which then has the code 229.
  const composing = event.isComposing || (event.keyCode === 229 && event.target === field);
  if (event.altKey || composing) return;
  let act;
  if (beginsName(event)) {
    act = typeDigits;
  } else if (event.ctrlKey || event.metaKey) {
    // The browser undoes the typing in the field.
    act = event.key.toLowerCase() === "z" && !event.shiftKey && !field.value && undo;
  } else if (event.target === field) {
    const first = field.value && matches()[0];
    act = { Escape: () => go(state.current), Tab: first && (() => label(first)) }[event.key];
  } else {
    // On a French keyboard the key 1 gives "&"; its letters, as "é", may begin the name of a class.
    const digit = !event.shiftKey && !/^\p{L}$/u.test(event.key) && /^Digit(\d)$/.exec(event.code);
    const key = digit ? digit[1] : event.key;
    const name = state.slots[DIGITS.indexOf(key)];
    act = name ? () => labelByKey(name) : {
      ArrowLeft: () => go(state.current - 1),
      ArrowRight: () => go(state.current + 1),
      Delete: () => label(""),
      Backspace: () => label(""),
      Enter: event.target === document.body && (() => field.focus()),
    }[event.key];
    if (!act && /^(\S|Dead|Process)$/u.test(event.key)) field.focus(); // the letter then goes there
  }
  if (act) {
    event.preventDefault();
    if (!event.repeat) act(); // a key that is held must not label clips unseen
  }
}

startPage(refresh).then(() => {
  document.addEventListener("keydown", onKey);
  document.addEventListener("pointerdown", () => (digits = null));
  document.querySelector("form").onsubmit = (event) => {
    event.preventDefault();
    if (typedName()) labelAsTyped();
  };
  field.oninput = showClasses;
  byId("back").onclick = () => leaveFor(state.current - 1);
  byId("skip").onclick = () => leaveFor(state.current + 1);
  byId("clear").onclick = () => label("");
  byId("undo").onclick = undo;
  byId("save").onclick = save;
  clips.forEach((clip, place) => {
    clip.onclick = () => {
      leaveFor(place);
      scrollTo(0, 0);
    };
  });
});
