import { Record } from "effect"
import { revisionOf } from "../../core/model/for-server.ts"
import { hasScope } from "../access/caller.ts"
import type { GraphqlContext } from "./builder.ts"
import { NOT_SHARED } from "./projection.ts"

/**
 * The `revision` of a network or sink. It is a fast hash of the definition with its literal secrets, so whoever has it
 * can check guesses of a password. Only admins need it; others get the same hash of the masked definition.
 */
export const revisionField = <View extends { readonly revision: string }>(definition: { readonly fields: object }) => ({
  description: "Changes whenever the definition does; see `ifRevision`. Below admin, it leaves out masked values.",
  extensions: NOT_SHARED,
  resolve: (view: View, _: object, { caller }: GraphqlContext): string =>
    hasScope(caller, "admin") ? view.revision : revisionOf(Record.filter(view, (__, key) => key in definition.fields)),
})
