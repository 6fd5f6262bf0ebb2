import type { Cursor, Match } from "../change.ts"
import { type Context, CONTEXT_HEADER, impliedCursor, type Run } from "./context.ts"
import { ReceiveError } from "./error.ts"
import type { Verified } from "./verify.ts"

export interface Member {
  readonly match: Match
  readonly life: number
  /** The id of the database that has sent the match. Only requests about payments name it. */
  readonly database: number | undefined
  /** When its request was sent, in seconds since 1970. */
  readonly timestamp: number
}

export interface Retraction extends Pick<Context, "database" | "payment" | "networks"> {
  readonly matchId: string
  readonly life: number
  /** When its request was sent, in seconds since 1970. */
  readonly timestamp?: number
}

/** When a request was sent, and by which database. */
export interface RequestOrigin {
  readonly timestamp: number
  /** The generation of the database. Null if it was never restored, and in a reset that was stored without one. */
  readonly generation: number | null
}

export interface Reset extends RequestOrigin {
  readonly id: string
  readonly after: Cursor
}

/** What the body and the headers of a request say together. */
export type Delivery =
  | { readonly type: "matches"; readonly members: ReadonlyArray<Member>; readonly origin: RequestOrigin }
  | ({ readonly type: "retracted" } & Retraction)
  | { readonly type: "reset"; readonly network: string; readonly reset: Reset }

type SentMatch = Omit<Match, "cursor">

const malformed = () =>
  new ReceiveError("MALFORMED", "the request is no match, digest, retraction or reset; remove the sink's body_template")

const parse = (json: string) => {
  try {
    return Object(JSON.parse(json))
  } catch {
    throw malformed()
  }
}

const isMatch = (value: unknown): value is SentMatch => {
  const { id, monitor, network, event } = Object(value)
  return [id, monitor, network].every((name) => typeof name === "string") && typeof event === "object" && event !== null
}

const membersOf = (
  matches: ReadonlyArray<SentMatch>,
  runs: ReadonlyArray<Run>,
  sent: Pick<Member, "database" | "timestamp">,
): Array<Member> => {
  if (runs.reduce((sum, [count]) => sum + count, 0) !== matches.length) throw malformed()
  let end = 0
  return runs.flatMap((run) =>
    matches.slice(end, (end += run[0])).map((match) => {
      const cursor = run.length === 2 ? impliedCursor(match.event) : { primary: run[2], secondary: run[3] }
      return { match: { ...match, cursor }, life: run[1], ...sent }
    }),
  )
}

/** Reads the context, without which the order of deliveries and the reach of a reset could only be guessed. */
const parseContext = (text: string | null): Context => {
  if (text !== null) return parse(text)
  throw new ReceiveError(
    "UNSIGNED",
    `the header ${CONTEXT_HEADER} is missing; let proxies pass the sink's headers on, and give the sink no body_template`,
  )
}

export const readDelivery = ({ id, timestamp, ...texts }: Verified): Delivery => {
  const { type, ...body } = parse(texts.body)
  if (!["match", "digest", "retracted", "reset"].includes(type)) throw malformed()
  const context = parseContext(texts.context)
  const origin = { timestamp, generation: context.generation ?? null }
  if (type === "retracted") {
    if (typeof body.match_id !== "string" || context.life === undefined) throw malformed()
    return { ...context, type, timestamp, matchId: body.match_id, life: context.life }
  }
  if (type === "reset") {
    const { network, after } = body
    if (typeof network !== "string" || ![after?.primary, after?.secondary].every(Number.isInteger)) throw malformed()
    return { type, network, reset: { id, after, ...origin } }
  }
  const matches: unknown = type === "match" ? [body] : body.matches
  if (!Array.isArray(matches) || !matches.every(isMatch)) throw malformed()
  if (context.matches === undefined) {
    throw new ReceiveError(
      "TOO_LARGE",
      "the digest is too large for its headers to describe each match; answer 413, and the sink sends it in parts",
    )
  }
  const members = membersOf(matches, context.matches, { database: context.database, timestamp })
  return { type: "matches", members, origin }
}
