import { Schema } from "effect"
import {
  MalformedAnswer,
  optionalAddress,
  optionalInteger,
  readAddress,
  readHash,
  show,
  UnexpectedResult,
} from "../../../wire/values.ts"

/** A call, creation or self-destruct inside a transaction. Neither it nor any of its callers reverted. */
export const Frame = Schema.Struct({
  via: Schema.Literals(["call", "staticcall", "delegatecall", "callcode", "create", "selfdestruct"]),
  from: Schema.String,
  to: Schema.String,
  value: Schema.BigIntFromString,
  input: Schema.String,
  /** Its position among the frames of its caller, for each level. */
  path: Schema.Array(Schema.Int),
  /** Set if nodes are known to show frames like this one wrongly. The frame then counts only with a proof. */
  isDoubtful: Schema.optionalKey(Schema.Literal(true)),
  /** Its value is counted elsewhere: with the transaction, or with the creation that it pays for. */
  isCounted: Schema.optionalKey(Schema.Literal(true)),
})
export type Frame = typeof Frame.Type

/** What a node traced of one transaction. */
export interface Calls {
  /** The sender, the receiver and the input of the root call. */
  readonly from: string | null
  readonly to: string | null
  readonly input: string
  /** Whether the root call failed. The frames are those that would have taken effect otherwise. */
  readonly isReverted: boolean
  /** The inner frames, in the order of execution. */
  readonly frames: ReadonlyArray<Frame>
}

export type Raw = Readonly<Record<string, unknown>>

const VIAS = new Map<string, Frame["via"]>([
  ...Frame.fields.via.literals.map((via) => [via, via] as const),
  ["create2", "create"],
  ["suicide", "selfdestruct"],
])

/**
 * Whether a traced call failed. ZKsync marks a revert only by its reason, which may be empty. Nodes that write "" for
 * nothing do so in both fields.
 */
export const hasFailed = ({ error, revertReason }: Raw): boolean =>
  (error ?? "") !== "" || (typeof revertReason === "string" && (revertReason !== "" || error === null))

export const optionalHash = (value: unknown): string | null =>
  value === undefined || value === null ? null : readHash(value, "a hash in a trace")

/** Reads a frame; null for the chain-specific types that are not calls. Throws `MalformedAnswer`. */
export const readFrame = ({ type, from, to, value, input }: Raw, path: Frame["path"]): Frame | null => {
  if (typeof type !== "string") throw new MalformedAnswer(`the type of a traced call is ${show(type)}`)
  const via = VIAS.get(type.toLowerCase())
  if (via === undefined) return null
  const amount = value === "0x" ? 0n : optionalInteger(value ?? 0)
  if (amount === null)
    throw new MalformedAnswer(`the value of a traced call should be an exact integer, but is ${show(value)}`)
  if (amount === 0n && optionalAddress(to) === null) return null
  return {
    via,
    from: readAddress(from, "the sender of a traced call"),
    to: readAddress(to, "the receiver of a traced call"),
    value: amount,
    input: via !== "create" && typeof input === "string" ? input : "0x",
    path,
  }
}

export const readList = (value: unknown, what: string): ReadonlyArray<unknown> => {
  if (value === undefined || value === null) return []
  if (Array.isArray(value)) return value
  throw new UnexpectedResult(`${what} should be a list, but is`, show(value))
}

/** Whether a frame runs other code for its caller. Such a frame repeats a value that does not move. */
export const isDelegate = ({ via }: Frame): boolean => via === "delegatecall" || via === "callcode"

export const movesValue = (frame: Frame): boolean =>
  frame.value > 0n && frame.from !== frame.to && frame.via !== "staticcall" && !isDelegate(frame) && !frame.isCounted

/** Returns a function that finds the frame with a path. Most traces need none, so they are indexed at the first call. */
export const byPath = (frames: ReadonlyArray<Frame>): ((path: Frame["path"]) => Frame | undefined) => {
  let index: ReadonlyMap<string, Frame> | undefined
  return (path) => (index ??= new Map(frames.map((frame) => [frame.path.join(), frame]))).get(path.join())
}
