import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"
import { Effect } from "effect"

interface Link {
  readonly client: Socket
  readonly broker: Socket
  /** What the client has sent since the path stalled; null until then. */
  held: Array<Buffer> | null
}

/** A path to a local broker that can hold back what a client sends, and deliver it after the client has given up. */
export const startStallingPath = Effect.fnUntraced(function* (port: number) {
  const links: Array<Link> = []
  const server = createServer((client) => {
    const broker = connect(port, "127.0.0.1")
    const link: Link = { client, broker, held: null }
    links.push(link)
    client.on("error", () => {}).on("data", (chunk: Buffer) => link.held?.push(chunk) ?? broker.write(chunk))
    broker.on("error", () => {}).on("data", (chunk) => client.write(chunk))
  })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      server.close()
      for (const { client, broker } of links) for (const socket of [client, broker]) socket.destroy()
    }),
  )
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  const stalled = () => links.filter(({ held }) => held !== null)
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    /** Stalls the open connections. New ones work. */
    stall: () => links.forEach((link) => (link.held = [])),
    holds: (text: string) => stalled().some(({ held }) => Buffer.concat(held!).includes(text)),
    /** Ends the client's side of the stalled connections. */
    cut: () => stalled().forEach(({ client }) => client.destroy()),
    /** Delivers what was held back, and waits until the broker answers it. */
    release: Effect.promise(() =>
      Promise.all(
        stalled().map(({ broker, held }) => {
          broker.write(Buffer.concat(held!))
          return once(broker, "data")
        }),
      ),
    ),
  }
})
