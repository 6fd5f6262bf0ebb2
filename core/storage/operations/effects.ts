import type { Effect } from "effect"
import type { NotOwner, StorageError } from "../error.ts"

export type Read<A> = Effect.Effect<A, StorageError>

/** A write that only the current owner of the network may make. */
export type Write<A> = Effect.Effect<A, StorageError | NotOwner>
