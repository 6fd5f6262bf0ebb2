import { Effect, Layer, Option, Result } from "effect"
import { missingConsentOf } from "../../../../core/definitions/for-server.ts"
import {
  Egress,
  type NetworkPurpose,
  type PluginRefused,
  type RecognisedNode,
  Secrets,
} from "../../../../core/plugin/index.ts"
import { builtInDirectories } from "../../../../core/plugin/for-server.ts"
import { Plugins } from "../../../../core/services/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import { runtimeOptions } from "../../runtime/engine.ts"
import { offlineEnvironment } from "../../runtime/offline.ts"
import { askText, askUntilAccepted } from "../../terminal/questions.ts"

export interface ChosenNode extends RecognisedNode {
  /** The source plugin that recognised it. */
  readonly module: string
  /** What its config has yet to allow or forbid. */
  readonly missingConsent: ReturnType<typeof missingConsentOf>
}

/** The source that is asked first, because it also takes the URL of a WebSocket. */
const MOST_USED = "evm-rpc"

/** Asks one built-in source after the other, until one knows this kind of node. */
const recognise = Effect.fnUntraced(function* (url: string, purpose?: NetworkPurpose) {
  const plugins = yield* Plugins
  const modules = [...new Set([MOST_USED, ...plugins.reports.map(({ name }) => name)])].filter(
    (name) => plugins.source(name)?.recognise !== undefined,
  )
  let first: PluginRefused | undefined
  for (const module of modules) {
    const node = yield* Effect.result(plugins.source(module)!.recognise!(url, purpose, true))
    if (Result.isSuccess(node)) {
      const missingConsent = missingConsentOf(plugins, { module, config: node.success.config })
      return { ...node.success, module, missingConsent } satisfies ChosenNode
    }
    if (node.failure.isOtherKind !== true) return yield* failed(node.failure.reason)
    first ??= node.failure
  }
  return yield* failed(`${first!.reason}. Nor is it a node for ${modules.slice(1).join(" or ")}`)
})

export const chooseNode = Effect.fnUntraced(function* (url: Option.Option<string>, purpose?: NetworkPurpose) {
  // The server's own policy, so that a node that works now also works then.
  const { egress } = runtimeOptions(yield* offlineEnvironment)
  const services = yield* Layer.build(
    Layer.mergeAll(
      Egress.layer({ loopback: false, allow: [], ...egress }),
      Secrets.layer,
      Plugins.layer({ plugins: [], directories: builtInDirectories }),
    ),
  )
  const ask = (written: string) => Effect.provideContext(recognise(written.trim(), purpose), services)
  if (Option.isSome(url)) return yield* ask(url.value)
  return yield* askUntilAccepted(askText("The node's URL (hidden, as it may hold a key)", { isSecret: true }), ask)
}, Effect.scoped)
