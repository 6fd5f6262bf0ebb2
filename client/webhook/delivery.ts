import type { Cursor, Match } from "../change.ts"
import { type Context, impliedCursor, type Run } from "./context.ts"
import { ReceiveError } from "./error.ts"
import { utf8 } from "./request.ts"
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
  /** The generation of the database. Null if it was never restored, or the request had no context. */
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

const lifeIn = (id: string, matchId: string): number =>
  Number(/-(\d+)(?:-r)?$/.exec(id.slice(matchId.length))?.[1] ?? 1)

/**
 * Infers the lives of a delivery's matches from its id, because a server before 0.4.0 sends no context. The id of a
 * digest proves them only if all matches are in their first life.
 */
const runsFromId = async (id: string, matches: ReadonlyArray<SentMatch>): Promise<Context["matches"]> => {
  if (matches.length === 1) return [[1, lifeIn(id, matches[0]!.id)]]
  const hash = await crypto.subtle.digest("SHA-256", utf8(matches.map((match) => match.id).join(" ")))
  const hex = Array.from(new Uint8Array(hash), (byte) => byte.toString(16).padStart(2, "0")).join("")
  return hex === id ? [[matches.length, 1]] : undefined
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

export const readDelivery = async ({ id, timestamp, ...texts }: Verified): Promise<Delivery> => {
  const { type, ...body } = parse(texts.body)
  const context: Context | null = texts.context === null ? null : parse(texts.context)
  const origin = { timestamp, generation: context?.generation ?? null }
  if (type === "retracted" && typeof body.match_id === "string") {
    return { ...context, type, timestamp, matchId: body.match_id, life: context?.life ?? lifeIn(id, body.match_id) }
  }
  if (type === "reset") {
    const { network, after } = body
    if (typeof network !== "string" || ![after?.primary, after?.secondary].every(Number.isInteger)) throw malformed()
    return { type, network, reset: { id, after, ...origin } }
  }
  const matches: unknown = type === "match" ? [body] : type === "digest" && body.matches
  if (!Array.isArray(matches) || !matches.every(isMatch)) throw malformed()
  const runs = context === null ? await runsFromId(id, matches) : context.matches
  if (runs === undefined) {
    throw new ReceiveError(
      "TOO_LARGE",
      "the digest is too large for its headers to describe each match; answer 413, and the sink sends it in parts",
    )
  }
  return { type: "matches", members: membersOf(matches, runs, { database: context?.database, timestamp }), origin }
}
