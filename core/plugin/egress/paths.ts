import { Effect, type Scope } from "effect"
import type { buildConnector } from "undici"
import { guardedConnector, ProxyFailed } from "./dial.ts"
import { HttpFailure, type HttpRequest, type HttpResponse, isSecure, portOf } from "./http.ts"
import { proxyConnectors } from "./proxy/connectors.ts"
import { refusalIn } from "./proxy/refusal.ts"
import { type ProxyVariable, readProxySettings, unusableProxy } from "./proxy/settings.ts"
import { socketOpener } from "./socket.ts"
import { tcpOpener, type TcpRequest } from "./tcp.ts"
import { undiciTransport } from "./undici.ts"

/** One way out: directly, or through a proxy. */
interface Path {
  readonly request: (request: HttpRequest) => Effect.Effect<HttpResponse, HttpFailure>
  readonly openSocket: ReturnType<typeof socketOpener>
  readonly connect: ReturnType<typeof tcpOpener>
}

const pathOver = (connect: buildConnector.connector): Effect.Effect<Path, never, Scope.Scope> =>
  Effect.map(undiciTransport(connect), (request) => ({
    request,
    openSocket: socketOpener(connect),
    connect: tcpOpener(connect),
  }))

/** Adds a sentence to the failures that the path may have caused. */
const noting = (path: Path, note: string): Path => {
  const noted = (failure: HttpFailure) =>
    failure.kind === "transport" || failure.kind === "timeout"
      ? new HttpFailure({ kind: failure.kind, reason: `${failure.reason}. ${note}` })
      : failure
  return {
    request: (request) => Effect.mapError(path.request(request), noted),
    openSocket: (request) => Effect.mapError(path.openSocket(request), noted),
    connect: (request) => Effect.mapError(path.connect(request), noted),
  }
}

const pathThrough = Effect.fnUntraced(function* (proxy: ProxyVariable, mayDial: (address: string) => boolean) {
  if (proxy.url === null) {
    return yield* pathOver((_, callback) => callback(new ProxyFailed(unusableProxy(proxy)), null))
  }
  const { tunnel, toProxy, login } = proxyConnectors(proxy.url, mayDial)
  const tunnelled = yield* pathOver(tunnel)
  // Plain HTTP is forwarded, because most proxies open tunnels only to port 443.
  const forward = yield* undiciTransport(toProxy, login)
  const request = Effect.fnUntraced(function* (request: HttpRequest) {
    if (isSecure(request.url)) return yield* tunnelled.request(request)
    const response = yield* forward(request)
    const refusal = refusalIn(response)
    if (refusal === null) return response
    return yield* new HttpFailure({ kind: "transport", reason: `${request.url.origin}: ${refusal}` })
  })
  return noting({ ...tunnelled, request }, `The proxy is ${proxy.url.origin}, set by ${proxy.name}`)
})

/** Chooses the path to each target by the proxy variables. Every path leads only to addresses that `mayDial` allows. */
export const makePaths = Effect.fnUntraced(function* (mayDial: (address: string) => boolean) {
  const { isOn, http, https, isExempt } = yield* readProxySettings
  const direct = yield* pathOver(guardedConnector(mayDial))
  const pathOf = (proxy: ProxyVariable | null): Effect.Effect<Path, never, Scope.Scope> => {
    if (isOn && proxy !== null) return pathThrough(proxy, mayDial)
    const unused = proxy ?? https
    if (unused === null) return Effect.succeed(direct)
    const missing = [...(proxy === null ? ["HTTP_PROXY"] : []), ...(isOn ? [] : ["NODE_USE_ENV_PROXY=1"])]
    return Effect.succeed(
      noting(direct, `${unused.name} is set but was not used; to use a proxy, also set ${missing.join(" and ")}`),
    )
  }
  const plain = yield* pathOf(http)
  const secure = yield* pathOf(https ?? http)
  return {
    toUrl: (url: URL): Path => (isExempt(url.hostname, portOf(url)) ? direct : isSecure(url) ? secure : plain),
    toHost: ({ host, port }: TcpRequest): Path => (isExempt(host, port) ? direct : secure),
  }
})
