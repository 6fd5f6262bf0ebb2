import { Context, Effect } from "effect"
import { NotFound, Refused } from "../../definitions/error.ts"
import { Egress } from "../../plugin/egress.ts"
import type { NetworkPurpose, RecognisedNode } from "../../plugin/contract/recognised-node.ts"
import { Plugins } from "../../plugin/registry.ts"
import { Secrets } from "../../plugin/secrets.ts"

const MAX_URL = 8_000

/** Lets a source plugin ask the node at a URL, or at a reference to one, for the config of a new network. */
export type RecogniseNode = (
  module: string,
  url: string,
  purpose?: NetworkPurpose,
) => Effect.Effect<RecognisedNode, Refused | NotFound>

const refusal = (path: string, message: string) => new Refused({ resource: "the node", problems: [{ path, message }] })

export const makeRecogniseNode = Effect.gen(function* () {
  const plugins = yield* Plugins
  const context = Context.pick(Egress, Secrets)(yield* Effect.context<Egress | Secrets>())
  const recogniseNode: RecogniseNode = Effect.fn("Resources.recogniseNode")(function* (module, url, purpose) {
    const plugin = plugins.source(module)
    if (plugin === undefined) return yield* new NotFound({ resource: `the source plugin "${module}"` })
    if (plugin.recognise === undefined) return yield* refusal("module", "cannot recognise a node; write its config")
    if (url.length > MAX_URL)
      return yield* refusal("url", `has ${url.length} characters; at most ${MAX_URL} are accepted`)
    return yield* plugin.recognise(url.trim(), purpose).pipe(
      Effect.mapError(({ reason }) => refusal("url", reason)),
      Effect.provideContext(context),
    )
  })
  return recogniseNode
})
