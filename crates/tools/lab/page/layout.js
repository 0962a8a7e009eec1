// The positions of the nodes on the ring, and their size.

/** @typedef {{ x: number, y: number }} Point */
/** @typedef {{ width: number, height: number }} Size */

/**
 * @typedef {object} Layout
 * @property {Size} size of the picture
 * @property {Point} centre
 * @property {number[]} order the places of the nodes, clockwise
 * @property {Point[]} points by place
 * @property {number} radius of a node
 * @property {number} halo the radius of a node with the arcs around it
 */

const LARGEST_RADIUS = 25;
/** The halo as a multiple of the radius. */
export const HALO = 1.5;
/** The ring is at most this many times as wide as high, or as high as wide. The rest is room for labels. */
const FLATTEST = 1.9;
/** The ellipse is measured in this many pieces. */
const PIECES = 360;

/**
 * @param {Size} size
 * @param {number[]} shards by place: the first master of its shard
 * @param {(string | null)[]} zones by place
 * @param {boolean} isNarrow whether it is on a phone, where the height changes with the text around it
 * @returns {Layout}
 */
export function layOut(size, shards, zones, isNarrow) {
  const hasZones = zones.some(Boolean);
  const order = orderOf(shards);
  if (hasZones) order.sort((a, b) => (zones[a] ?? "~").localeCompare(zones[b] ?? "~", "en"));
  const groupOf = (/** @type {number} */ place) => (hasZones ? zones[place] : shards[place]);
  const groups = new Set(order.map(groupOf)).size;
  const gap = groups > 1 && groups < order.length ? 0.5 : 0;
  const turns = order.length + gap * groups;
  const isTall = size.height > size.width;
  // In a low and narrow picture the first nodes would touch the state of the cluster in the corner.
  const drop = isNarrow && !isTall ? 14 : 0;
  const centre = { x: size.width / 2, y: size.height / 2 + 4 + drop };
  const rim = order.length > 20 ? 26 : 46;
  const [wide, high] = [size.width / 2 - rim - (isTall ? 0 : size.width / 12), size.height / 2 - rim - (isTall ? 44 : 6 + drop / 2)].map((it) => Math.max(40, it));
  const { length, pointAt } = ellipse(centre, Math.min(wide, high * FLATTEST), Math.min(high, wide * FLATTEST), isNarrow ? -0.25 : 0.5);
  /** @type {Point[]} */
  const points = [];
  // The first group is where the picture has the most room for labels: on the left, or at the top.
  let turn = -(order.filter((place) => groupOf(place) === groupOf(order[0])).length - 1) / 2;
  order.forEach((place, index) => {
    if (index && groupOf(place) !== groupOf(order[index - 1])) turn += gap;
    points[place] = pointAt((turn / turns + 1) % 1);
    turn += 1;
  });
  const radius = Math.min(LARGEST_RADIUS, length / turns / (2.12 * HALO));
  return { size, centre, order, points, radius, halo: radius * HALO };
}

/**
 * An ellipse whose points are found by their distance along it, so that nodes are equally far apart.
 * @param {Point} centre
 * @param {number} wide
 * @param {number} high
 * @param {number} start in turns, clockwise from the right
 */
function ellipse(centre, wide, high, start) {
  const at = (/** @type {number} */ piece) => {
    const angle = (start + piece / PIECES) * 2 * Math.PI;
    return { x: centre.x + wide * Math.cos(angle), y: centre.y + high * Math.sin(angle) };
  };
  const lengths = [0];
  for (let piece = 1; piece <= PIECES; piece++) lengths.push(lengths[piece - 1] + distance(at(piece - 1), at(piece)));
  const length = lengths[PIECES];
  const pointAt = (/** @type {number} */ share) => {
    const piece = Math.max(1, lengths.findIndex((it) => it >= share * length));
    return at(piece - (lengths[piece] - share * length) / (lengths[piece] - lengths[piece - 1]));
  };
  return { length, pointAt };
}

/**
 * The replicas of a shard are on both sides of its first master.
 * @param {number[]} shards
 * @returns {number[]}
 */
function orderOf(shards) {
  const masters = [...new Set(shards)].sort((a, b) => a - b);
  return masters.flatMap((shard) => {
    const members = shards.flatMap((it, place) => (it === shard ? [place] : []));
    const replicas = members.filter((place) => place !== shard);
    const half = replicas.length >> 1;
    return [...replicas.slice(0, half), ...members.filter((place) => place === shard), ...replicas.slice(half)];
  });
}

/** @param {Point} a @param {Point} b */
export function distance(a, b) {
  return Math.hypot(a.x - b.x, a.y - b.y);
}

/**
 * The point at a distance from one point, in the direction of another.
 * @param {Point} from
 * @param {Point} to
 * @param {number} length
 * @returns {Point}
 */
export function towards(from, to, length) {
  const share = length / (distance(from, to) || 1);
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share };
}
