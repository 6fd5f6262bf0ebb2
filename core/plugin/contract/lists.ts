import { Predicate, Schema } from "effect"
import type { ListUse } from "../../model/lists.ts"
import { ResourceId } from "../../model/resource.ts"

export type { ListUse }

/** Stands for the members of a list in a selector. */
export const ListReference = Schema.Struct({ list: ResourceId.annotateKey({ description: "The id of a list." }) })
export type ListReference = typeof ListReference.Type

/**
 * Whether a value of a selector refers to a list, as `{ list: "customers" }` does, instead of holding the values
 * itself.
 */
export const isListReference = (value: unknown): value is ListReference => Predicate.hasProperty(value, "list")

/** A list as one network sees it. It follows changes, and each change raises the version of the interests. */
export interface ListView {
  /** Whether a field with this text is a member in a primary. Hex must be in lower case. */
  readonly has: (text: string, primary: number) => boolean
  /** Returns the list's members at the block number `primary`, in the order in which they were first added. It visits the whole list. */
  readonly members: (primary: number) => ReadonlyArray<string>
  /** The values that may be members in any primary, to build a filter from; null if there are more than `limit`. */
  readonly candidates: (limit: number) => ReadonlyArray<string> | null
}

/** Returns the view of a list that a selector's description names. */
export type ListViews = (use: Pick<ListUse, "list" | "encode">) => ListView
