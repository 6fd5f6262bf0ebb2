// bank.ts
import { createServer } from "node:http"
import { text } from "node:stream/consumers"

const keys = new Set()

createServer(async (request, response) => {
  const key = request.headers["idempotency-key"]
  const { customer, amount } = JSON.parse(await text(request))
  if (keys.has(key)) {
    console.log(`already paid, key ${key}`)
    response.end("{}")
  } else {
    keys.add(key)
    console.log(`paid ${amount} to ${customer}, key ${key}`)
  }
}).listen(5001, "127.0.0.1")
