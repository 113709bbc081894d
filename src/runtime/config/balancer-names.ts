/** Values of the option `balancer` of `connect`. */
export const balancerNames = ['power-of-two', 'round-robin', 'least-loaded', 'sticky'] as const;

export type BalancerName = (typeof balancerNames)[number];
