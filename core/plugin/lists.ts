import { Predicate, Schema } from "effect"
import { ResourceId } from "../model/resource.ts"

/** Stands for the members of a list in a selector. */
export const ListReference = Schema.Struct({ list: ResourceId })
export type ListReference = typeof ListReference.Type

export const isListReference = (value: unknown): value is ListReference => Predicate.hasProperty(value, "list")

/** A place where a monitor uses a list. */
export interface ListUse {
  readonly list: string
  /** Where the list is named, for messages. */
  readonly path: string
  /**
   * The path of the event's field that must be a member, such as `["args", "to"]`. The runtime drops other events, and
   * scans blocks again that were read without a new member.
   */
  readonly field?: ReadonlyArray<string>
  /** Returns what was expected if a value cannot be used here, and otherwise null. Such values are refused. */
  readonly check?: (value: string) => string | null
  /** Converts a value to the text of the field, if the two can differ. */
  readonly encode?: (value: string) => string
}

/** A list as one network sees it. It follows changes, and each change raises the version of the interests. */
export interface ListView {
  /** Whether a field with this text is a member in a primary. Hex must be in lower case. */
  readonly has: (text: string, primary: number) => boolean
  /** The members in a primary, in the order in which they were first added. It visits the whole list. */
  readonly members: (primary: number) => ReadonlyArray<string>
  /** The values that may be members in any primary, to build a filter from; null if there are more than `limit`. */
  readonly candidates: (limit: number) => ReadonlyArray<string> | null
}

/** Returns the view of a list that a selector's description names. */
export type ListViews = (use: Pick<ListUse, "list" | "encode">) => ListView
