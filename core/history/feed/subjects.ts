import { Context, Effect } from "effect"
import type { MadeMatch } from "../../definitions/compile/revisions.ts"
import type { StorageError } from "../../storage/error.ts"
import type { SearchTerm } from "./search-term.ts"

/** The matches of a network that are about an address. */
export interface Subject {
  /** The monitors that name the address in some revision. */
  readonly monitors: ReadonlySet<string>
  readonly isOf: (match: MadeMatch, payload: string) => Effect.Effect<boolean, StorageError>
}

export type FindSubject = (network: string, term: SearchTerm) => Effect.Effect<Subject | null, StorageError>

/** Lets a search find the matches whose events lack the address. That needs the sources' plugins. */
export const Subjects = Context.Reference<FindSubject>("blockwatcher/Subjects", {
  defaultValue: () => () => Effect.succeed(null),
})
