import { connect } from "node:net"
import { Effect, Option } from "effect"
import { readAddress } from "./address.ts"

/** Whether something listens where the environment says that the server is. */
export const isServerUp = readAddress(Option.none(), { withToken: false }).pipe(
  Effect.flatMap(({ url }) =>
    Effect.callback<boolean>((resume, signal) => {
      const { hostname, port } = new URL(url)
      const socket = connect({ host: hostname.replace(/^\[|]$/g, ""), port: Number(port || 80), signal })
      socket.on("error", () => resume(Effect.succeed(false)))
      socket.on("connect", () => {
        socket.destroy()
        resume(Effect.succeed(true))
      })
    }),
  ),
  Effect.timeout("2 seconds"),
  Effect.orElseSucceed(() => false),
)
