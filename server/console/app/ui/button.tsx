import type { ReactNode } from "react"
import { Button as AriaButton, type ButtonProps } from "react-aria-components"
import { Link } from "wouter"
import { toast } from "./toast.tsx"

type Variant = "primary" | "danger" | "quiet"

export const Button = ({
  variant,
  className = "",
  ...props
}: Omit<ButtonProps, "className"> & { readonly variant?: Variant; readonly className?: string }) => (
  <AriaButton {...props} className={`button ${className}`} data-variant={variant} />
)

/** A link that looks like a button. */
export const LinkButton = ({
  variant,
  ...props
}: {
  readonly href: string
  readonly variant?: Variant
  readonly "aria-label"?: string
  readonly children: ReactNode
}) => <Link {...props} className="button" data-variant={variant} />

/**
 * Copies a text to the clipboard, also on a page that is not served over HTTPS or from this machine, which has no
 * clipboard API.
 */
const writeClipboard = async (text: string): Promise<void> => {
  if (isSecureContext) return navigator.clipboard.writeText(text)
  const listener = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text)
    event.preventDefault()
  }
  document.addEventListener("copy", listener)
  const isCopied = document.execCommand("copy")
  document.removeEventListener("copy", listener)
  if (!isCopied) throw new Error("the browser refused")
}

export const copy = (text: string): void =>
  void writeClipboard(text).then(
    () => toast("Copied."),
    () => toast("The browser refused to copy. Select the text instead.", "bad"),
  )

export const CopyButton = ({ text, children = "Copy" }: { readonly text: string; readonly children?: ReactNode }) => (
  <Button onPress={() => copy(text)}>{children}</Button>
)
