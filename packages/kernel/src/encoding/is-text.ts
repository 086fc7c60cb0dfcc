/** Whether all of it is text: a lone surrogate becomes U+FFFD on the wire, so that two such names would be one there. */
export function isText(name: string): boolean {
  // Hardly any name has a surrogate at all, which is seen sooner.
  return !/[\uD800-\uDFFF\uFFFD]/.test(name) || !/[\p{Surrogate}\uFFFD]/u.test(name);
}
