// The classes of a page: their digits, and the names that a table can hold.
// `state.slots` has the class of each digit and then the further ones. A class that is dropped leaves a gap, null.
const DIGITS = "1234567890";
// The slots of the project's last page, so that a class has the same digit in the next round.
const LAST_SLOTS = `cocon digits ${data.project}`;

const classes = () => state.slots.filter(Boolean);
const digitOf = (name) => DIGITS[state.slots.indexOf(name)];

function addClasses(names) {
  const lacking = () => new Set(names.filter((name) => !state.slots.includes(name)));
  if (!lacking().size) return;
  (stored(LAST_SLOTS) ?? []).forEach((name, slot) => {
    if (lacking().has(name)) state.slots[slot] ??= name;
  });
  for (const name of lacking()) {
    const gap = state.slots.findIndex((taken) => !taken);
    state.slots[gap < 0 ? state.slots.length : gap] = name;
  }
  keep(LAST_SLOTS, state.slots);
}

function keepClasses(isKept) {
  state.slots = state.slots.map((name) => (isKept(name) ? name : null));
}

// The reader of the table refuses names that differ in capitals or blanks only.
const plain = (name) => name.normalize("NFC").toLowerCase().replace(/\s/g, "");

// As cocon.own.labels.cells.combined_labels: return the names that consist of others, or of another's parts.
function combinedNames(names) {
  const parts = names.map((name) => name.split(/[,+&/]/).map((part) => part.replace(/^[\s[\](){}'"]+|[\s[\](){}'"]+$/g, "")).filter(Boolean));
  const unordered = (some) => [...new Set(some)].sort().join();
  const isReordered = (own) => parts.some((other) => other.join() !== own.join() && unordered(other) === unordered(own));
  return names.filter((_, place) => {
    const own = parts[place];
    return new Set(own).size > 1 && (own.every((part) => names.includes(part)) || isReordered(own));
  });
}

// Return how a table would misread a new class beside these, or "" if it would not.
function misreading(name, others) {
  if (data.unreadable.includes(name) || /\p{Cc}/u.test(name)) return `"${name}" as no label`;
  if (/[,;|]|^[[({].*[\])}]$/.test(name)) return `"${name}" as several labels`;
  const before = combinedNames(others);
  const combined = combinedNames([name, ...others]).find((each) => !before.includes(each));
  return combined ? `"${combined}" as several labels` : "";
}

function sayAboutName(sentence) {
  Object.assign(byId("refused"), { textContent: sentence, hidden: !sentence });
}

// Return whether a table would misread a new class beside these, and say so on the page.
function refuseName(name, others) {
  const misread = misreading(name, others);
  sayAboutName(misread && `A table would read ${misread}: choose another name.`);
  return Boolean(misread);
}
