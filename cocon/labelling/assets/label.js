// The page on which each clip gets one class.
const clips = [...document.querySelectorAll("#clips button")];
const field = byId("name");
const UNDO_STEPS = 200;
const tableRows = new Map(data.rows);

// All that outlives a reload. An answer without a label is "". `undo` has former labels, with the places of their clips.
let state = { current: 0, answers: clips.map(() => ({ label: "" })), slots: [], undo: [] };

const signatureOf = (entry) => entry.answer.label;
const signatureInTable = (entry) => tableRows.get(entry.id)?.label;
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
  return [...names].filter((name) => name && name !== data.background);
}

// A typing error leaves no class, and its correction takes over its digit.
function updateClasses() {
  const used = usedClasses();
  keepClasses((name) => used.includes(name));
  addClasses(used);
}

function matches() {
  const typed = plain(field.value);
  const found = [...classes(), data.background].filter((name) => name && plain(name).includes(typed));
  return found.sort((a, b) => plain(b).startsWith(typed) - plain(a).startsWith(typed));
}

function go(place) {
  state.current = Math.min(Math.max(place, 0), clips.length - 1);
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
  if (name !== currentLabel()) {
    state.undo = [...state.undo, { place: state.current, name: currentLabel() }].slice(-UNDO_STEPS);
    putLabel(state.current, name);
  }
  go(state.current + Boolean(name));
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
  const known = [...others, data.background].find((name) => plain(name) === plain(typed));
  if (!known && refuseName(typed, others)) return false;
  label(known ?? typed);
  return true;
}

function showClasses() {
  const buttons = matches().map((name) => {
    const button = element("button", { type: "button", onclick: () => label(name) });
    const key = name === data.background ? "-" : digitOf(name);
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
  sayAboutName(`Nothing is saved yet. Do you mean "${found[0]}"? Choose it, or press Enter for a new class "${typed}".`);
  field.focus();
  return false;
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
  if (event.ctrlKey || event.metaKey) {
    // The browser undoes the typing in the field.
    act = event.key.toLowerCase() === "z" && !event.shiftKey && !field.value && undo;
  } else if (event.target === field) {
    const first = field.value && matches()[0];
    act = { Escape: () => go(state.current), Tab: first && (() => label(first)) }[event.key];
  } else {
    // On a French keyboard the key 6 gives "-"; its letters, as "é", may begin the name of a class.
    const digit = !event.shiftKey && !/^\p{L}$/u.test(event.key) && /^Digit(\d)$/.exec(event.code);
    const key = digit ? digit[1] : event.key;
    const name = key === "-" ? data.background : state.slots[DIGITS.indexOf(key)];
    act = name ? () => label(name) : {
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
  document.querySelector("form").onsubmit = (event) => {
    event.preventDefault();
    if (typedName()) labelAsTyped();
  };
  field.oninput = showClasses;
  byId("back").onclick = () => go(state.current - 1);
  byId("skip").onclick = () => go(state.current + 1);
  byId("clear").onclick = () => label("");
  byId("undo").onclick = undo;
  byId("save").onclick = save;
  clips.forEach((clip, place) => {
    clip.onclick = () => {
      go(place);
      scrollTo(0, 0);
    };
  });
});
