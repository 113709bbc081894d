/**
 * bench/txn: transactions of Themis and its peers, whose effects are added up in the end.
 * May import: harness, kv (peers, measuring), cluster (nodes), and src.
 */
export { runTxnSuite, txnLayouts, txnPeers } from './suite.ts';
