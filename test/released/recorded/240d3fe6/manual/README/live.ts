// live.ts
import { createClient } from "graphql-ws"

const client = createClient({ url: "ws://127.0.0.1:4000/graphql" })
const query = "subscription { matches { match { message { text } } } }"
for await (const result of client.iterate({ query })) console.log(JSON.stringify(result))
