/* What a source must return and emit. These are more lenient than the types, where the runtime has no need to insist. */
import { TRANSACTION_STATUSES } from "../contract/transaction.ts"
import {
  anything,
  callable,
  finite,
  integer,
  listOf,
  mapOf,
  object,
  oneOf,
  optional,
  problems,
  recordOf,
  type Shape,
  shape,
  struct,
  text,
  texts,
  variants,
} from "./shape.ts"

const optionalList = (members: Readonly<Record<string, Shape>>) => optional(listOf(struct(members)))

/** The shape of a value that is stored as text. Numbers pass, because the database stores their text. */
const storable = shape("a string", (value) => ["string", "number", "bigint"].includes(typeof value))

/** What tells blocks or events apart. With any other value, all would look alike. */
export const identifier = shape("a string", (value) => storable(value) === null && !Number.isNaN(value))
export const maybeIdentifier = optional(identifier)

export const cursor = struct({ primary: integer, secondary: integer })
export const blockTime = struct({ primary: integer, hash: storable, time: optional(finite), minedAt: optional(finite) })

export const boolean = shape("true or false", (value) => typeof value === "boolean")

const roughClock = struct({ maxAgeMs: finite })

export const poll = struct({
  latest: integer,
  confirmed: integer,
  time: optional(finite),
  intervalMs: optional(finite),
  clock: optional((value) => (value === "exact" ? null : roughClock(value))),
  finality: optional(struct({ time: finite, usualMs: optional(finite) })),
})

/** The shape of an event's `interests`. Events share that list, which can be long, so only its first id is checked. */
const interestIds = shape("an array of the interests' ids", (ids) =>
  Array.isArray(ids) ? ids.length === 0 || typeof ids[0] === "string" : ids instanceof Set,
)

const events = listOf(
  struct({ cursor, index: optional(integer), interests: interestIds, time: optional(finite), fields: callable }),
)
const deferral = struct({
  interest: text,
  from: optional(finite),
  next: optional(finite),
  holdsClock: optional(boolean),
})
const anchor = struct({ primary: integer, hash: storable })
const anchors = listOf(anchor)
const records = optionalList({ key: storable, value: storable, cursor })

const ofBatch = {
  events,
  upTo: cursor,
  records,
  ruledOut: optional(events),
  times: optional(listOf(blockTime)),
  hashOf: optional(callable),
  forget: optionalList({ key: storable, value: storable }),
  pending: optional(mapOf(text)),
  abandoned: optional(mapOf(integer)),
  begins: optional(mapOf(integer)),
  searching: optional(mapOf(text)),
  caveats: optional(mapOf(text)),
  decoding: optionalList({ interest: text, subject: text, problem: optional(text) }),
  undecodable: optional(integer),
  skipped: optionalList({
    interest: text,
    from: integer,
    to: integer,
    count: integer,
    reason: text,
    code: optional(text),
    time: optional(finite),
  }),
  gap: optional(struct({ from: integer, to: integer, time: optional(finite) })),
  deferred: optional(listOf(deferral)),
}

export const batch = struct({ ...ofBatch, resume: anchors, interests: integer })
export const scannedBatch = struct({ ...ofBatch, resume: optional(anchors) })

export const lateBatch = struct({
  events,
  resume: anchors,
  records,
  fingerprint: optional(callable),
  reasonIfIgnored: optional(text),
  onOutdated: optional(callable),
  deferral: optional(deferral),
})

export const recheckedPiece = struct({
  to: integer,
  batch: optional(lateBatch),
  problem: optional(text),
  pending: optional(mapOf(text)),
})
export const answers = listOf(struct({ primary: integer, hash: storable, key: storable, value: storable }))
export const finding = struct({ interest: object, level: optional(oneOf("error", "warning")), problem: optional(text) })
export const outcome = variants("_tag", { Completed: anything, Invalidated: struct({ from: cursor }) })
export const head = struct({ latest: integer, confirmed: integer })

export const located = variants("_tag", {
  Found: struct({ primary: integer, hash: storable, includes: callable }),
  Absent: struct({ reason: text, includes: callable }),
  Malformed: struct({ expected: text }),
})

const decimals = shape("from 0 to 255", (value) => Number.isInteger(value) && value >= 0 && value <= 255)

const amount = {
  asset: struct({ address: optional(text), id: optional(text), symbol: optional(text), decimals: optional(decimals) }),
  value: shape("a bigint", (value) => typeof value === "bigint"),
}

export const transaction = variants("_tag", {
  Transaction: struct({
    hash: text,
    status: oneOf(...TRANSACTION_STATUSES),
    block: optional(integer),
    time: optional(finite),
    from: optional(text),
    to: optional(text),
    sent: optional(struct(amount)),
    calls: optionalList({
      signature: text,
      summary: optional(text),
      arguments: listOf(struct({ name: text, value: text })),
    }),
    revertReason: optional(text),
    failures: optional(texts),
    fee: optional(struct(amount)),
    movements: optionalList({ ...amount, account: text }),
    gaps: optional(texts),
    notes: optional(texts),
    explorer: optional(text),
  }),
  Malformed: struct({ expected: text }),
})

export const inspection = struct({
  address: text,
  summary: text,
  outline: optional(text),
  kinds: texts,
  proxies: listOf(struct({ kind: text, implementations: texts })),
  notes: texts,
  control: optional(texts),
  signers: optional(texts),
  parties: optionalList({
    address: text,
    noun: text,
    rule: optional(text),
    obeys: optional(oneOf("key", "votes", "anybody")),
    signers: texts,
    threshold: optional(integer),
    powers: listOf(struct({ holder: text, role: text, delay: optional(finite) })),
    mayObeyOthers: shape("true or false", (value) => typeof value === "boolean"),
  }),
  holdings: optional(texts),
  blindSpots: optional(texts),
  closedByWatch: optional(texts),
  unwatched: optional(texts),
  displaced: optional(texts),
  doubt: optional(text),
  unfinishedControl: optional(text),
  names: optional(recordOf(text)),
  vocabularies: optional(recordOf(anything)),
  primary: optional(finite),
  undoneFrom: optional(finite),
  since: optional(finite),
})

export const arrivals = listOf(struct({ address: text, clue: optional(struct({ from: finite, to: finite })) }))

export const forecast = struct({ followingCalls: finite, selectorCalls: finite, delayMs: finite })

export const builtSource = struct({
  run: callable,
  configuredStart: optional(struct({ setting: storable, cursor: optional(cursor) })),
})

const SCALARS = ["bool", "int", "number", "double", "string", "bytes", "address"]

const recordType: Shape = struct({
  fields: recordOf((type) => fieldType(type)),
  forms: optional(recordOf((form) => recordType(form))),
})

const fieldType: Shape = variants("kind", {
  ...Object.fromEntries(SCALARS.map((kind) => [kind, anything])),
  list: struct({ items: (type) => fieldType(type) }),
  record: recordType,
})

const refusal = struct({ problems: (value) => problems(value) ?? nonEmpty(value) })
const nonEmpty = shape("left out or have an entry", (list) => list.length > 0)

const orRefusal =
  (accepted: Shape): Shape =>
  (value) =>
    object(value) ?? ("problems" in (value as object) ? refusal : accepted)(value)

export const description = orRefusal(
  struct({
    fields: recordType,
    identity: texts,
    paymentId: optional(text),
    hasLookalikes: optional(boolean),
    isDecodedBySelector: optional(boolean),
    wordingKeys: optional(texts),
    plotted: optional((value) => (Array.isArray(value) ? texts : text)(value)),
    hints: optional(recordOf(optional(text))),
    lists: optionalList({ list: text, field: optional(texts), check: optional(callable), encode: optional(callable) }),
    extensions: optionalList({ name: text, path: text, hasArguments: boolean }),
    peers: optionalList({ network: text }),
    tolerated: optional(problems),
  }),
)

export const ofNetwork = optional(
  struct({ address: optional(struct({ parse: callable, format: callable })), describe: optional(callable) }),
)

export const recognisedNode = struct({
  id: text,
  summary: text,
  limits: optional(listOf(text)),
  config: object,
  comments: optional(recordOf(text)),
})

export const presets = listOf(
  struct({
    name: text,
    description: text,
    parameters: listOf(
      struct({
        name: text,
        description: text,
        type: text,
        inSelector: optional(listOf(text)),
        formerDefault: optional(text),
        range: optional(listOf(finite)),
      }),
    ),
    wider: optional(listOf(recordOf(text))),
    misfit: callable,
    generate: callable,
  }),
)

export const advice = optional(struct({ text, values: recordOf(text), about: optional(listOf(text)) }))

export const holding = optional(
  struct({
    asset: text,
    token: optional(text),
    path: optional(texts),
    worth: optional(finite),
    warnsAt: optional(text),
    pagesAt: optional(text),
  }),
)

export const drafts = orRefusal(
  listOf(
    struct({
      id: text,
      selector: object,
      upkeep: optional(struct({ covers: optional(texts), since: optional(finite) })),
      overlaps: optional(struct({ id: text, selector: object })),
    }),
  ),
)

export const overlap = optional(
  struct({
    reports: listOf(text),
    repeats: listOf(struct({ groups: listOf(text), field: text, value: text, reason: text })),
  }),
)

export const nodeAnswers = optional(
  listOf(struct({ hash: optional(text), hasEnd: boolean, hasTransaction: boolean, minedIn: optional(anchor) })),
)

export const paymentCheck = oneOf("paid", "unpaid", "doubted")
