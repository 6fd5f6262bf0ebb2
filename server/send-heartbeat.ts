import { Effect, Redacted, Schema } from "effect"
import { replaceMessage } from "../core/base/for-server.ts"
import { Egress } from "../core/plugin/for-server.ts"

class HeartbeatRefused extends Schema.TaggedError<HeartbeatRefused>()("HeartbeatRefused", {
  origin: Schema.String,
  status: Schema.Int,
}) {
  override get message() {
    return `HTTP ${this.status} from ${this.origin}; check BLOCKWATCHER_HEARTBEAT_URL`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/**
 * The egress policy of the heartbeat, which allows any address. The usual policy restricts what users of the API can
 * configure, but this URL is the operator's, like the database's.
 */
const ANY_ADDRESS = { loopback: true, allow: ["0.0.0.0/0", "::/0"] }

/** Requests the URL once, and follows no redirect. Errors show only its origin, because the path is a secret. */
export const sendHeartbeat = Effect.fnUntraced(
  function* (secretUrl: Redacted.Redacted<URL>) {
    const egress = yield* Egress
    const url = Redacted.value(secretUrl)
    const { status } = yield* egress.request({
      method: "GET",
      url,
      headers: {},
      // Ends before the schedule's limit does, to give a better reason.
      timeoutMs: 9_500,
      maxBytes: 1024,
      overflow: "truncate",
    })
    if (status >= 300) return yield* new HeartbeatRefused({ origin: url.origin, status })
  },
  Effect.provide(Egress.layer(ANY_ADDRESS), { local: true }),
)
