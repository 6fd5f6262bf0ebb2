import { once } from "node:events"
import { get, type IncomingMessage } from "node:http"
import { text } from "node:stream/consumers"

/** Gets a large page. `fetch` fails if the server closes the idle connection while the page is still being unpacked. */
export const getPage = async (url: string) => {
  const request = get(url, { headers: { accept: "text/html" }, agent: false })
  const response: IncomingMessage = (await once(request, "response"))[0]
  return { status: response.statusCode, headers: response.headers, text: await text(response) }
}
