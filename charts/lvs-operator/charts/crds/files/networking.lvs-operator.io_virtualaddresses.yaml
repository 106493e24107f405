# Generated from src/objects/api by "npm run generate". Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: virtualaddresses.networking.lvs-operator.io
spec:
  group: networking.lvs-operator.io
  names:
    kind: VirtualAddress
    listKind: VirtualAddressList
    plural: virtualaddresses
    singular: virtualaddress
    shortNames:
      - lvsvip
    categories:
      - lvs
      - lvs-admin
  scope: Cluster
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          description: A VirtualAddress records which VirtualServices hold a VIP. The controller creates one for each
            address in use and names it after the address, with "-" in place of ":". A VirtualService keeps
            its address until it is deleted or requests another one.
          type: object
          properties:
            apiVersion:
              description: "API group and version: networking.lvs-operator.io/v1alpha1."
              type: string
            kind:
              description: "Kind of the object: VirtualAddress."
              type: string
            metadata:
              type: object
            spec:
              description: Contents of the VirtualAddress.
              type: object
              properties:
                pool:
                  description: AddressPool that the address was allocated from. Absent if no pool contained it.
                  type: string
                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                  maxLength: 253
                lastPool:
                  description: AddressPool that contained the address last, if it had announce. An address that has left all
                    pools is still announced in that way.
                  type: object
                  properties:
                    name:
                      description: Name of the AddressPool.
                      type: string
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                      maxLength: 253
                    announce:
                      description: Its field announce, as JSON.
                      type: string
                      maxLength: 1000000
                  required:
                    - name
                    - announce
                adopting:
                  description: Set while the controller creates the first VirtualAddresses from the statuses of VirtualServices.
                    The next leader then completes that work.
                  type: boolean
                holders:
                  description: VirtualServices that hold the address. It belongs to the namespace of the first one. From 1 to
                    1000 entries.
                  type: array
                  minItems: 1
                  maxItems: 1000
                  items:
                    type: object
                    properties:
                      namespace:
                        description: Namespace of the VirtualService.
                        type: string
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        maxLength: 63
                      name:
                        description: Name of the VirtualService.
                        type: string
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        maxLength: 253
                      since:
                        description: Time when the address was allocated to the VirtualService.
                        type: string
                        format: date-time
                        pattern: ^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2}(\.\d{1,9})?(Z|[+-]\d{2}:\d{2})$
                        maxLength: 64
                      served:
                        description: Whether a director has served the address for this VirtualService, or its Service had or asked
                          for it. Otherwise, an address conflict with another host causes a new allocation
                          from the pool.
                        type: boolean
                      pool:
                        description: AddressPool that the VirtualService requests, if the address was allocated from an overlapping
                          pool.
                        type: string
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        maxLength: 253
                      ports:
                        description: Ports that the VirtualService holds on this address. From 1 to 1024 entries.
                        type: array
                        minItems: 1
                        maxItems: 1024
                        items:
                          type: object
                          properties:
                            name:
                              description: Name of the port in the spec.
                              type: string
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              maxLength: 63
                            protocol:
                              description: Transport protocol.
                              type: string
                              enum:
                                - TCP
                                - UDP
                                - SCTP
                            port:
                              description: "Port that clients connect to, or the first port of a range. Range: 1 to 65535."
                              type: integer
                              minimum: 1
                              maximum: 65535
                              format: int32
                            endPort:
                              description: "Last port of the range. Range: 1 to 65535."
                              type: integer
                              minimum: 1
                              maximum: 65535
                              format: int32
                          required:
                            - protocol
                            - port
                        x-kubernetes-list-type: atomic
                      originalPort:
                        description: "Port that the VirtualService had alone before others were added. A target port without a name
                          serves it. Range: 1 to 65535."
                        type: integer
                        minimum: 1
                        maximum: 65535
                        format: int32
                      releasedAt:
                        description: Time when the VirtualService released the address or was deleted. After a deletion, the ports
                          stay reserved for the same namespace and name for keepReleasedSeconds of the
                          AddressPool. Absent while it holds the address.
                        type: string
                        format: date-time
                        pattern: ^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2}(\.\d{1,9})?(Z|[+-]\d{2}:\d{2})$
                        maxLength: 64
                      releasedVersion:
                        description: Resource version of the VirtualServices from which this one no longer claims the address. A
                          director that has programmed this version no longer serves the address for it.
                        type: string
                        pattern: ^\d{1,64}$
                        maxLength: 64
                    required:
                      - namespace
                      - name
                      - ports
                  x-kubernetes-list-type: atomic
              required:
                - holders
          required:
            - spec
      additionalPrinterColumns:
        - name: Namespace
          type: string
          description: The namespace that the address belongs to.
          jsonPath: .spec.holders[0].namespace
        - name: Virtual-Service
          type: string
          description: The first VirtualService that holds the address.
          jsonPath: .spec.holders[0].name
        - name: Pool
          type: string
          description: The AddressPool that the address was allocated from.
          jsonPath: .spec.pool
        - name: Released
          type: date
          description: Time since that VirtualService released the address or was deleted. Empty while it holds the
            address.
          jsonPath: .spec.holders[0].releasedAt
        - name: Age
          type: date
          description: Time since the object was created.
          jsonPath: .metadata.creationTimestamp
