/*
 * Lets a source use a single client, as for Redis or MongoDB, which connects at its first use and is replaced when it fails
 * or hangs. In `make`, write:
 *
 *     const withClient = reconnecting(() => new MongoClient(url), (client) => client.close())
 *
 * Then make each call as `withClient((client) => …)`. If your client emits `error` events, add a listener.
 */
import { hookSignal, pluginTools } from "blockwatcher/plugin"

export function reconnecting<Client extends { connect(): Promise<unknown> }>(
  create: () => Client,
  close: (client: Client) => Promise<unknown>,
) {
  let current: { client: Client; connected: Promise<unknown> } | undefined
  const drop = (client: Client) => {
    if (client !== current?.client) return
    current = undefined
    close(client).catch(() => {}) // Do not wait: closing a silent connection can hang too.
  }
  pluginTools().onClose(async () => current && drop(current.client))

  return async <Result>(use: (client: Client) => Promise<Result>): Promise<Result> => {
    if (current === undefined) {
      const client = create()
      current = { client, connected: client.connect() }
    }
    const { client, connected } = current
    hookSignal().addEventListener("abort", () => drop(client)) // The runtime aborts a call after 30 seconds.
    try {
      await connected
      return await use(client)
    } catch (error) {
      drop(client)
      throw error
    }
  }
}
