/**
 * Gives an error a message of its own, as an assignment to a plain `Error` does. A class that computes its message in a
 * getter calls this in its setter, because tools such as Next.js add to the message of an error that they report.
 */
export const replaceMessage = (error: Error, message: string): void => {
  Object.defineProperty(error, "message", { value: message, writable: true, configurable: true })
}
