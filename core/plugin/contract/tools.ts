import { Context, Effect, Redacted, type Scope } from "effect"
import { Egress, type HttpRequest, type HttpResponse } from "../egress.ts"
import { fetchThrough } from "../egress/fetch.ts"
import { effectOf } from "../guard/call.ts"
import { HookCall, runEffect } from "../guard/hook-call.ts"
import { isBrokenReference, isSecretReference, Secrets } from "../secrets.ts"

/** The services of a plugin, with promises. Its hooks may use them later. */
export interface PluginTools {
  /** The value of `env:NAME` or `file:PATH`. Any other text is returned as it is. Rejects with `SecretUnavailable`. */
  readonly secret: (written: string) => Promise<string>
  /**
   * Sends a request through `Egress`, and cancels it with the calling hook. Rejects with `HttpFailure`, but not for a
   * status. By default, it is a GET that may take 10 s and return 1 MB.
   */
  readonly request: (
    request: Partial<Omit<HttpRequest, "url">> & { readonly url: URL | string },
  ) => Promise<HttpResponse>
  /**
   * The standard `fetch`, sent through `Egress` and cancelled with the calling hook. A request may take 30 s and return
   * 5 MB.
   */
  readonly fetch: (input: string | URL | Request, init?: RequestInit) => Promise<Response>
  /** Registers what releases a resource when the sink or source is closed. All these functions have 10 s together. */
  readonly onClose: (release: () => unknown) => void
}

const REQUEST = { method: "GET", headers: {}, timeoutMs: 10_000, maxBytes: 1_000_000, overflow: "fail" } as const

/**
 * Returns the `PluginTools`, with which an `async` plugin resolves secrets and makes requests that obey the egress
 * policy. Call it in `make`, and keep the result. The tools are not an argument of `make`, because a plugin's `make`
 * may have further parameters of its own.
 *
 * @example
 * ```ts
 * import { pluginTools } from "blockwatcher/plugin"
 *
 * const make = async (config: { url: string }) => {
 *   const { secret, fetch } = pluginTools()
 *   const url = await secret(config.url) // It may be a reference such as "env:API_URL".
 *   const latest = async () => {
 *     const response = await fetch(`${url}/height`)
 *     if (!response.ok) throw new Error(`the API returned ${response.status}`)
 *     return Number(await response.text())
 *   }
 *   return { latest }
 * }
 * ```
 */
export const pluginTools = (): PluginTools => {
  const services = HookCall.servicesOf("make") as Context.Context<Scope.Scope | Egress | Secrets> | undefined
  if (services === undefined)
    throw new TypeError(
      "pluginTools() works only in a plugin's make, outside any Effect; call it there and keep the result",
    )
  const run = <A>(effect: Effect.Effect<A, unknown, Egress | Secrets>) =>
    runEffect(Effect.provideContext(effect, services))
  return {
    secret: async (written) =>
      isSecretReference(written) || isBrokenReference(written)
        ? Redacted.value(await run(Secrets.use((secrets) => secrets.resolve(written))))
        : written,
    request: (request) =>
      run(Egress.use((egress) => egress.request({ ...REQUEST, ...request, url: new URL(request.url) }))),
    fetch: (input, init) => fetchThrough(Context.get(services, Egress), runEffect, input, init),
    onClose: (release) =>
      void Effect.runForkWith(services)(
        Effect.addFinalizer(() => Effect.orDie(effectOf("onClose", async () => release()))),
      ),
  }
}
