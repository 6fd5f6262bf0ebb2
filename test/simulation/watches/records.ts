/* What the oracle is given beside the chain. All times are in seconds since 1970. */
import type { Holder } from "./cast.ts"

export interface Span {
  readonly from: number
  /** Infinity while it lasts. */
  until: number
}

/** What the script has done to the server and its node. */
export interface Acts {
  readonly watched: Array<Span & { readonly holder: Holder }>
  readonly silences: Array<Span & { readonly holder: Holder }>
  /** The times in which the server was down or its node was slow. */
  readonly outages: Array<Span>
  /** Whether the node searches any range of blocks for the transfers of an address. */
  readonly servesAllLogs: boolean
}

/** A trigger that the pager got. Several can belong to one incident. */
export interface Page {
  readonly incident: string
  readonly monitor: string
  /** The time of the block that it is about. */
  readonly time: number
  readonly arrivedAt: number
  readonly text: string
  /** False once its incident was closed, which only a retraction does here. */
  isOpen: boolean
}

/** What the server has told its operator. */
export interface Told {
  readonly pages: ReadonlyArray<Page>
  /** The faults that it showed before each removal of an address, and at the end. `since` is in ms. */
  readonly faults: ReadonlyArray<{
    readonly resource: string | null
    readonly code?: string
    readonly since: number | null
  }>
}

/** Formats a time as the trace does. */
export const clockTime = (seconds: number): string => new Date(seconds * 1000).toISOString().slice(11, 19)
