package people

const rolesHelp = `The roles are:
  viewer      reads objects, their history and their logs
  operator    also changes them, enters containers and reveals secrets
  admin       also grants roles; for the whole cluster, it may do everything
  privileged  lets an operator do things that equal root on a machine

A role is for the whole cluster, unless --namespace limits it. A pattern such as 'shop-*' covers
every namespace that begins with shop-, also a later one. No pattern covers the namespace default.`

const grantHelp = `Beside the cases in docs/guide/security.md#allow-what-equals-root, it takes the role privileged to:
  - mount or snapshot a volume of a privileged workload, or add its secret to a spec;
  - use the secret registries or log-shipping;
  - skip steps;
  - set a site's tls.default or tls.acme.trust, or its auth.forward or auth.askFirst to another namespace;
  - set the server or resolvers of tls.acme.dns, and add hosts or a first secret if that server has no secret;
  - lead a Service, or a site by an unnamed port, to a pod in the machine's network.

A deployment or job stays privileged until it is deleted, since it can return to an earlier revision.
After 2,000 changes of users, only the cluster's admins can grant roles.`
