import { operation } from "./provider/operation.ts"
import { post } from "./provider/post.ts"

export { NothingDone, ProviderFailed, ProviderRefused } from "./provider/error.ts"
export type { CallOptions, Operation, Repeat } from "./provider/operation.ts"

export const Provider = {
  /** Defines an operation. Throws `DefinitionInvalid` with all problems. */
  operation,
  /** Defines an operation that posts its input as JSON. Throws `DefinitionInvalid` with all problems. */
  post,
}
