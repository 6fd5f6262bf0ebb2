import { isIPv6, type Socket } from "node:net"
import { domainToASCII } from "node:url"
import { buildConnector } from "undici"
import { CONNECT_TIMEOUT_MS, Denied, failureOf, ProxyFailed } from "../dial.ts"
import { basicLogin, portOf, withoutBrackets } from "../http.ts"
import { knownAddresses } from "./known-addresses.ts"
import { refusalOf } from "./refusal.ts"

// An import of node:http would also load Node's own copy of undici, which takes about 40 ms.
const { request } = process.getBuiltinModule("node:http")

const connectorOf =
  (open: (target: buildConnector.Options) => Promise<Socket>): buildConnector.connector =>
  (target, settle) =>
    void open(target).then(
      (socket) => settle(null, socket),
      (error: Error) => settle(error, null),
    )

/**
 * Words an error as one of the proxy. That also drops its code, because undici connects again without end after some.
 */
const atProxy = (error: Error) => new ProxyFailed(failureOf("the proxy failed", error).reason)

const askForTunnel = (socket: Socket, authority: string, login: Readonly<Record<string, string>>) =>
  new Promise<void>((resolve, reject) => {
    const fail = (error: ProxyFailed) => {
      clearTimeout(timer)
      socket.destroy()
      reject(error)
    }
    const timer = setTimeout(
      () => fail(new ProxyFailed(`the proxy opened no tunnel within ${CONNECT_TIMEOUT_MS} ms`)),
      CONNECT_TIMEOUT_MS,
    )
    const headers = { host: authority, connection: "keep-alive", ...login }
    request({ method: "CONNECT", path: authority, headers, createConnection: () => socket })
      .on("error", (error) => fail(atProxy(error)))
      .on("connect", ({ statusCode = 0 }, _socket, head) => {
        if (statusCode < 200 || statusCode > 299) return fail(new ProxyFailed(refusalOf(statusCode)))
        clearTimeout(timer)
        // The greeting of a server that speaks first.
        if (head.length > 0) socket.unshift(head)
        resolve()
      })
      .end()
  })

/**
 * Connects through a proxy. `mayDial` judges the targets, and not the proxy, which the operator chose. undici's ProxyAgent
 * has no place for that check, and gives no raw sockets.
 */
export const proxyConnectors = (proxy: URL, mayDial: (address: string) => boolean) => {
  const connect = buildConnector({ allowH2: false, timeout: CONNECT_TIMEOUT_MS })
  const dial = (options: buildConnector.Options) =>
    new Promise<Socket>((resolve, reject) =>
      connect(options, (error, socket) => (error === null ? resolve(socket) : reject(error))),
    )
  const login = basicLogin("proxy-authorization", proxy)

  const dialProxy = () => {
    const { protocol, host, hostname, port } = proxy
    return dial({ protocol, host, port, hostname: withoutBrackets(hostname) }).catch((error: Error) =>
      Promise.reject(atProxy(error)),
    )
  }

  /**
   * Checks a host against the policy. It returns the host as a URL has it, so that the proxy cannot read another
   * address into it.
   */
  const admit = async (hostname: string): Promise<string> => {
    const host = domainToASCII(isIPv6(hostname) ? `[${hostname}]` : hostname)
    if (host === "") throw new Denied(JSON.stringify(hostname))
    // The proxy may choose any of them.
    const denied = (await knownAddresses(withoutBrackets(host))).filter((address) => !mayDial(address))
    if (denied.length > 0) throw new Denied(denied.join(", "))
    return host
  }

  return {
    login,
    /** The connector that ends at the proxy, for requests that it forwards. */
    toProxy: connectorOf(({ hostname }) => admit(hostname).then(dialProxy)),
    /** The connector that ends at the target, through a tunnel. */
    tunnel: connectorOf(async (target) => {
      const host = await admit(target.hostname)
      const socket = await dialProxy()
      await askForTunnel(socket, `${host}:${portOf(target)}`, login)
      return target.protocol === "https:" ? dial({ ...target, httpSocket: socket }) : socket
    }),
  }
}
