// The entry of the thread that renders large messages. It answers with the body, or with the error.
import { parentPort, workerData } from "node:worker_threads"
import { Renderer } from "./renderer.ts"

const renderer = new Renderer(workerData)

const answerTo = (variables: string): unknown => {
  try {
    return renderer.render(variables).text
  } catch (error) {
    return error
  }
}

parentPort?.on("message", (variables: string) => parentPort?.postMessage(answerTo(variables), []))
