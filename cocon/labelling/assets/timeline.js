// The marks of one excerpt, and the ways to change them. Nothing here touches the page.
// A mark {name, from, to} covers the frames from `from` to before `to`; a point event has both equal.
// Time that cannot be told is a mark named data.unknown. The background is whatever no mark covers.
const isPoint = (mark) => mark.from === mark.to;
const clamp = (value, low, high) => Math.min(Math.max(value, low), high);

// Return what is left of a lasting mark outside some frames: up to two marks.
function outside(mark, from, to) {
  const before = { ...mark, to: Math.min(mark.to, from) };
  const after = { ...mark, from: Math.max(mark.from, to) };
  return [before, after].filter((part) => part.from < part.to);
}

class Timeline {
  // Only the frames from excerpt.first to before excerpt.stop are marked. The given list is never changed.
  constructor(excerpt, marks, mayOverlap) {
    this.first = excerpt.first;
    this.stop = excerpt.stop;
    this.marks = marks;
    this.mayOverlap = mayOverlap;
  }

  get lasting() {
    return this.marks.filter((mark) => !isPoint(mark));
  }

  get background() {
    let gaps = [{ name: data.background, from: this.first, to: this.stop }];
    for (const mark of this.lasting) gaps = gaps.flatMap((gap) => outside(gap, mark.from, mark.to));
    return gaps;
  }

  // Return the event of a class at a frame, if there is one.
  at(name, frame) {
    return this.marks.find((mark) => mark.name === name && mark.from <= frame && (frame < mark.to || frame === mark.from));
  }

  // Return whether marking a class takes the place of an existing mark.
  replaces(name, mark) {
    if (name === data.background || name === data.unknown) return true;
    if (mark.name === name || mark.name === data.unknown) return true;
    return !this.mayOverlap && !isPoint(mark);
  }

  remove(mark) {
    this.marks = this.marks.filter((other) => other !== mark);
  }

  // Give some frames a class, and join them with the events of that class which they touch.
  paint(name, from, to) {
    from = Math.max(from, this.first);
    to = Math.min(to, this.stop);
    if (from >= to) return;
    this.marks = this.marks.flatMap((mark) => {
      if (!this.replaces(name, mark)) return [mark];
      if (!isPoint(mark)) return outside(mark, from, to);
      return from <= mark.from && mark.from < to ? [] : [mark];
    });
    if (name === data.background) return;
    const before = this.lasting.find((mark) => mark.name === name && mark.to === from);
    const after = this.lasting.find((mark) => mark.name === name && mark.from === to);
    this.remove(before);
    this.remove(after);
    this.marks = [...this.marks, { name, from: before?.from ?? from, to: after?.to ?? to }];
  }

  // End the event of a class that is going on at a frame. Else begin one, which lasts until the next does.
  beginOrEnd(name, frame) {
    const running = this.at(name, frame);
    if (running) {
      this.remove(running);
      this.marks = [...this.marks, ...outside(running, frame, this.stop)];
      return;
    }
    const later = this.lasting.filter((mark) => mark.from > frame && this.replaces(name, mark));
    this.paint(name, frame, Math.min(this.stop, ...later.map((mark) => mark.from)));
  }

  // Add a point event, or remove the one that is there.
  togglePoint(name, frame) {
    const present = this.at(name, frame);
    const isClass = name !== data.background && name !== data.unknown;
    if (present && isPoint(present)) this.remove(present);
    else if (!present && isClass && !this.at(data.unknown, frame)) this.marks = [...this.marks, { name, from: frame, to: frame }];
  }

  // Move a point, or the side "from" or "to" of an event. An event that it has displaced there follows.
  moveEdge(mark, side, edge) {
    this.remove(mark);
    if (isPoint(mark)) {
      const frame = clamp(edge, this.first, this.stop - 1);
      if (!this.at(mark.name, frame)) this.togglePoint(mark.name, frame);
      return;
    }
    const opposite = side === "from" ? "to" : "from";
    const neighbour = this.lasting.find((other) => other[opposite] === mark[side] && this.replaces(mark.name, other));
    const moved = { ...mark, [side]: edge };
    if (neighbour) {
      for (const freed of outside(mark, moved.from, moved.to)) this.paint(neighbour.name, freed.from, freed.to);
    }
    this.paint(mark.name, moved.from, moved.to);
  }

  // Move the nearest point, or boundary inside the excerpt, to a frame.
  moveNearestEdge(frame) {
    const isInside = ({ mark, side }) => isPoint(mark) || (this.first < mark[side] && mark[side] < this.stop);
    const nearest = edgesNear(this.marks, frame).find(isInside);
    if (nearest) this.moveEdge(nearest.mark, nearest.side, frame);
  }
}

// Return both edges of all marks, the nearest to a place first.
function edgesNear(marks, place) {
  const edges = marks.flatMap((mark) => ["from", "to"].map((side) => ({ mark, side, distance: Math.abs(mark[side] - place) })));
  return edges.sort((one, other) => one.distance - other.distance);
}
