/* The header that holds what a body lacks. The webhook sink writes it, and `receive` reads it. */
import type { AnyEvent, Cursor } from "../change.ts"

export const CONTEXT_HEADER = "blockwatcher-context"
export const CONTEXT_SIGNATURE_HEADER = "blockwatcher-signature"

/** Describes `count` consecutive matches of a body. Without a cursor, each has its `impliedCursor`. */
export type Run = [count: number, life: number] | [count: number, life: number, primary: number, secondary: number]

export interface Context {
  /** The lives and cursors of a match or digest. Left out if the runs do not fit into a header. */
  readonly matches?: ReadonlyArray<Run>
  /** For a retraction: the highest life that it ends. */
  readonly life?: number
  /** The database's generation, if it was restored. Only lives that began after that are higher. */
  readonly generation?: number
  /** For matches of payments and their retractions: the id of the database. */
  readonly database?: number
  /** For the retraction of a payment's match: the ids of that payment, and of all networks that the database has. */
  readonly payment?: string
  readonly networks?: ReadonlyArray<string>
}

/** What the context's signature covers. It has no dot, so it cannot pass for the signed `ID.TIMESTAMP.BODY`. */
export const signedContext = (id: string, context: string): string => `${id} ${context}`

const FIRST_LOG = 2 ** 20

/** The usual cursor of an event. Naming only the exceptions keeps the header of a large digest small. */
export const impliedCursor = ({ block, log, transaction }: AnyEvent): Cursor => {
  const primary = Number.isInteger(block?.number) ? block.number : 0
  if (Number.isInteger(log?.index)) return { primary, secondary: FIRST_LOG + log.index }
  return { primary, secondary: Number.isInteger(transaction?.index) ? 1 + transaction.index : 0 }
}
